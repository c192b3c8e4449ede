using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// The limits that a request must satisfy before it is logged or served. Later code may rely on them.
/// </summary>
/// <param name="Request">The longest write, in bytes.</param>
/// <param name="Key">The longest key, in bytes.</param>
/// <param name="Value">The longest value, in bytes.</param>
/// <param name="Transaction">The maximum number of conditions, or operations, in a transaction.</param>
internal sealed record RequestLimits(int Request, int Key, int Value,
    int Transaction = RequestLimits.TransactionDefault)
{
    /// <summary>The same default as in etcd.</summary>
    public const int TransactionDefault = 128;

    /// <summary>The highest limit of keys that a cluster can have.</summary>
    public const int LongestKey = 64 * 1024;

    // Bytes of a write of one operation besides its key and value.
    private const int WriteOverhead = 128;

    /// <summary>No limits but those of the types, for specs.</summary>
    public static readonly RequestLimits None = new(int.MaxValue, int.MaxValue, int.MaxValue);

    /// <summary>The highest limit of values that a frame size allows. A response holds a key, its value and the
    /// previous value.</summary>
    public static int LongestValue(int frameSize, int key) => (frameSize - ClientLimits.FrameOverhead - key) / 2;

    /// <summary>The limit of a whole write that follows from the other limits.</summary>
    public static int LongestWrite(int frameSize, int key, int value) =>
        Math.Max(frameSize / 2, key + value + WriteOverhead);

    /// <summary>What is wrong with the write, in one line; null if nothing is.</summary>
    public string? Check(WriteRequest request)
    {
        if (request.Session < 0 || request.Number <= 0) return "the session or request number is out of range";
        if (request.LowWater < 0 || request.LowWater > request.Number && !request.IsRelease)
            return "the low-water mark is negative or greater than the request number";
        if (request.Principal is not null) return "only the sequencer can set a write's principal";
        if (request.Session == 0)
            return request.Operations.Length == 0 && request.Command is null ? null : "a write requires a session";
        if (request.Encoded.Length > Request) return $"a write must not exceed {Request} bytes";
        if (request.IsRelease) return null;
        if (request.Command is { } command) return Check(command);
        if (request.Operations.Length is 0 or > ClientLimits.Operations)
            return $"a write must have 1 to {ClientLimits.Operations} operations";
        if (request.Operations.Length > 1 && IncrementsTwice(request)) return "a write must not change a counter twice";
        for (var i = 0; i < request.Operations.Length; i++)
        {
            var operation = request.Operations[i];
            if (operation.Kind is < OperationKind.Put or > OperationKind.Increment)
                return "unknown operation kind";
            if (Check(operation.Key) is { } bad) return bad;
            if (operation.Value.Length > Value) return TooLong(operation.Value);
            if (operation.Kind == OperationKind.Increment && Counter.Read(operation.Value.Span) is null)
                return "the increment is not a 64-bit integer";
        }

        return null;
    }

    private static bool IncrementsTwice(WriteRequest request) =>
        request.Operations.Any(o => o.Kind == OperationKind.Increment)
        && request.Operations.GroupBy(o => o.Key)
            .Any(g => g.Count() > 1 && g.Any(o => o.Kind == OperationKind.Increment));

    private string TooLong(ReadOnlyMemory<byte> value) =>
        $"a value must not exceed {Value} bytes, got {value.Length}";

    /// <summary>What is wrong with the keys of a read, in one line; null if nothing is.</summary>
    public string? Check(Read read)
    {
        if (read.Keys.Length is 0 or > ClientLimits.KeysOfRead)
            return $"a read must have 1 to {ClientLimits.KeysOfRead} keys";
        for (var i = 0; i < read.Keys.Length; i++)
            if (Check(read.Keys[i]) is { } bad) return bad;
        return null;
    }

    /// <summary>What is wrong with a scan, in one line; null if nothing is.</summary>
    public string? Check(ScanRequest request) =>
        Check(request.Range) ?? (request.Query?.Revision < 0 ? "a revision must be at least 1" : null);

    /// <summary>What is wrong with a watch, in one line; null if nothing is.</summary>
    public string? Check(WatchRequest request)
    {
        if (request.Id <= 0) return "a watch id must be positive";
        if (request.From < 0) return "a revision must be at least 1";
        return CheckOwn(request.Range) ?? (request.Range.IsEmpty ? "the range of a watch must not be empty" : null);
    }

    private string? Check(KeyRange range)
    {
        // The successor of the longest key is one byte longer.
        if (range.From.Length - 1 > Key || range.To?.Length - 1 > Key)
            return $"a range bound must not exceed {Key} bytes";
        return range.To is { } to && to.Span.SequenceCompareTo(range.From.Span) < 0
            ? "a range must not end before it starts"
            : null;
    }

    private string? Check(Key key)
    {
        if (key.Length == 0) return "a key must not be empty";
        return key.Length <= Key ? null : $"a key must not exceed {Key} bytes, got {key.Length}";
    }

    private string? Check(Command command) => command switch
    {
        Transaction transaction =>
            Check(transaction, Transaction)
            ?? (ChangesKeyTwice(transaction) ? "a transaction must not change a key twice" : null),
        GrantLease { Lease: < 0 } or RevokeLease { Lease: <= 0 } => "a lease id must be positive",
        GrantLease grant => CheckTimeToLive(grant.TimeToLive),
        Compact { Revision: <= 0 } => "a revision must be at least 1",
        RevokeLease or Compact => null,
        ChangeAccess change => Check(change),
        AdvanceLeaseClock => "only the sequencer can advance the lease clock",
        _ => "only the sequencer can expire leases",
    };

    /// <summary>What is wrong with a change of users and roles, in one line; null if nothing is.</summary>
    public string? Check(ChangeAccess change)
    {
        var action = change.Action;
        if (action is >= AccessAction.AddUser and <= AccessAction.RevokeRole && !Principal.IsName(change.User))
            return BadName("user");
        if (action >= AccessAction.GrantRole && !Principal.IsName(change.Role)) return BadName("role");
        if (!change.Hash.IsEmpty && !PasswordHash.IsValid(change.Hash.Span)) return "the password hash is malformed";
        if (action < AccessAction.GrantPermission) return null;
        return change.Permission is not { Range: { IsEmpty: false } range }
            ? "a permission needs a range that is not empty"
            : CheckOwn(range);
    }

    private static string BadName(string of) =>
        $"the name of a {of} must have 1 to {Principal.MaxNameBytes} bytes and no control characters";

    private static string? CheckTimeToLive(long milliseconds) =>
        milliseconds is > 0 and <= ClientLimits.TimeToLive ? null
        : $"a time to live must be 1 to {ClientLimits.TimeToLive} milliseconds";

    // As in etcd, each nesting level counts the length of its longest list.
    private string? Check(Transaction transaction, int left)
    {
        left -= Math.Max(transaction.Conditions.Count, Math.Max(transaction.Then.Count, transaction.Else.Count));
        if (left < 0)
            return $"a transaction must not exceed {Transaction} conditions or operations "
                + "(recoverkv.limits.transaction)";
        foreach (var condition in transaction.Conditions)
            if (CheckOwn(condition.Range) is { } bad) return bad;
        foreach (var operation in transaction.Then.Concat(transaction.Else))
        {
            var bad = operation switch
            {
                TransactionOperation.Put put => Check(put),
                TransactionOperation.Delete delete => CheckOwn(delete.Range),
                TransactionOperation.Read read => CheckOwn(read.Query.Range)
                    ?? (read.Query.Revision < 0 || read.Query.Limit < 0 ? "a revision or limit is negative" : null),
                TransactionOperation.Nested nested => Check(nested.Transaction, left),
                _ => "unknown operation kind",
            };
            if (bad is not null) return bad;
        }

        return null;
    }

    private string? CheckOwn(KeyRange range) =>
        range.Single is { Length: 0 } ? "a key must not be empty" : Check(range);

    private string? Check(TransactionOperation.Put put)
    {
        if (Check(put.Key) is { } bad) return bad;
        if (put.Value.Length > Value) return TooLong(put.Value);
        if (put.KeepValue && !put.Value.IsEmpty) return "a put cannot both set a value and keep the current one";
        if (put.KeepLease && (put.Lease != 0 || put.TimeToLive != 0))
            return "a put cannot both set a lease and keep the current one";
        if (put.Lease < 0) return "a lease id must be positive";
        if (put.Lease != 0 && put.TimeToLive != 0) return "a put cannot have both a lease and a time to live";
        return put.TimeToLive == 0 ? null : CheckTimeToLive(put.TimeToLive);
    }

    /// <summary>Whether a branch of the transaction could change a key twice.</summary>
    public static bool ChangesKeyTwice(Transaction transaction) =>
        Changes(transaction.Then) is null || Changes(transaction.Else) is null;

    // Which keys are put and which ranges are deleted; null if a key would be changed twice. By etcd's rules: the
    // branches of a nested transaction exclude each other, and one that deletes may follow another that puts.
    private static (HashSet<Key> Puts, List<KeyRange> Deletes)? Changes(IReadOnlyList<TransactionOperation> operations)
    {
        var puts = new HashSet<Key>();
        var deletes = operations.OfType<TransactionOperation.Delete>().Select(d => d.Range).ToList();
        foreach (var nested in operations.OfType<TransactionOperation.Nested>())
        {
            if (Changes(nested.Transaction.Then) is not { } then || Changes(nested.Transaction.Else) is not { } other)
                return null;
            if (!then.Puts.All(Add) || !other.Puts.Except(then.Puts).All(Add)) return null;
            deletes.AddRange(then.Deletes.Concat(other.Deletes));
        }

        return operations.OfType<TransactionOperation.Put>().All(p => Add(p.Key)) ? (puts, deletes) : null;

        bool Add(Key key) => !deletes.Exists(r => r.Contains(key)) && puts.Add(key);
    }
}
