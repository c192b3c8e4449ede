using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>The keys that the gRPC endpoint keeps for itself in the store begin with this. Nobody else writes them:
/// such a key would open a client of the endpoint, and no dump would show it.</summary>
internal static class ReservedPrefix
{
    /// <summary>All of them.</summary>
    internal static KeyRange Range { get; } = KeyRange.Prefix("\0grpc-");

    /// <summary>Whether a key is one of them.</summary>
    internal static bool Begins(Key key) => key.Bytes.Span.StartsWith("\0grpc-"u8);

    /// <summary>Why a write is refused to anybody but the endpoint; null: it is not.</summary>
    internal static InvalidRequestException? Broken(WriteOperation[] operations)
    {
        for (var i = 0; i < operations.Length; i++)
            if (Begins(operations[i].Key)) return Reserved();
        return null;
    }

    /// <summary>As above. A deletion of a range around such keys leaves them alone; one of nothing else is
    /// refused.</summary>
    internal static InvalidRequestException? Broken(Command command) =>
        command is Contracts.Transaction transaction && transaction.Then.Concat(transaction.Else).Any(Writes)
            ? Reserved()
            : null;

    private static bool Writes(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put put => Begins(put.Key),
        TransactionOperation.Delete delete => Begins(new Key(delete.Range.From)),
        TransactionOperation.Nested nested => Broken(nested.Transaction) is not null,
        _ => false,
    };

    private static InvalidRequestException Reserved() =>
        new("Keys that start with a NUL byte followed by \"grpc-\" are reserved for the gRPC endpoint.");
}
