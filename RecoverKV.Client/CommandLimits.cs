using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>Refuses commands that the nodes would refuse, or could not even read, before they travel. One for each
/// command.</summary>
internal sealed class CommandLimits
{
    // Roughly what a condition or operation has on the wire beside keys and values.
    private const int AroundElement = 64;

    private readonly ClusterView _view;
    private long _bytes = 64;
    private int _elements;

    private CommandLimits(ClusterView view) => _view = view;

    /// <summary>What is wrong with a command; null if nothing is.</summary>
    /// <param name="command">The command.</param>
    /// <param name="view">What the nodes take.</param>
    /// <param name="bytes">Its size, roughly.</param>
    internal static InvalidRequestException? Broken(Command command, ClusterView view, out int bytes)
    {
        var limits = new CommandLimits(view);
        var broken = command switch
        {
            Transaction transaction => limits.Broken(transaction, CommandCodec.Depth),
            GrantLease { Lease: < 0 and var id } => NoLease(id),
            GrantLease grant => Broken(grant.TimeToLive),
            RevokeLease { Lease: <= 0 and var id } => NoLease(id),
            Compact { Revision: <= 0 and var revision } => Limits.NoRevision(revision),
            _ => null,
        };
        if (command is ChangeAccess) limits._bytes += CommandCodec.Encode(command).Length;
        bytes = (int)Math.Min(limits._bytes, int.MaxValue);
        return broken ?? Limits.TooLong(limits._bytes, view);
    }

    private InvalidRequestException? Broken(Transaction transaction, int depth)
    {
        if (depth == 0) return new($"Transactions can be nested at most {CommandCodec.Depth} levels deep.");
        _elements += transaction.Conditions.Count + transaction.Then.Count + transaction.Else.Count;
        if (_elements > CommandCodec.Elements)
            return new($"The transaction has more than {CommandCodec.Elements} conditions and operations.");
        foreach (var condition in transaction.Conditions)
            if ((condition is null ? Null("condition") : Broken(condition)) is { } broken) return broken;
        foreach (var operation in transaction.Then.Concat(transaction.Else))
            if (Broken(operation, depth) is { } broken) return broken;
        return null;
    }

    private InvalidRequestException? Broken(Condition condition)
    {
        if (condition.Target is < ConditionTarget.Version or > ConditionTarget.Lease)
            return new($"Invalid condition target: {condition.Target}.");
        if (condition.Comparison is < Comparison.Equal or > Comparison.NotEqual)
            return new($"Invalid comparison: {condition.Comparison}.");
        _bytes += condition.Value.Length;
        return Limits.Broken(condition.Value, _view) ?? Count(condition.Range);
    }

    private InvalidRequestException? Broken(TransactionOperation operation, int depth)
    {
        switch (operation)
        {
            case TransactionOperation.Put put:
                _bytes += AroundElement + put.Key.Length + put.Value.Length;
                if (Limits.Broken(put.Key, _view) is { } key) return key;
                if (put.Lease < 0) return NoLease(put.Lease);
                return Limits.Broken(put.Value, _view) ?? (put.TimeToLive == 0 ? null : Broken(put.TimeToLive));
            case TransactionOperation.Delete delete:
                return Count(delete.Range);
            case TransactionOperation.Read { Query: null }:
                return Null("query");
            case TransactionOperation.Read read:
                return Limits.Broken(read.Query, _view) ?? Count(read.Query.Range);
            case TransactionOperation.Nested { Transaction: null }:
                return Null("transaction");
            case TransactionOperation.Nested nested:
                _bytes += AroundElement;
                return Broken(nested.Transaction, depth - 1);
            default:
                return Null("operation");
        }
    }

    private static InvalidRequestException Null(string what) => new($"The transaction contains a null {what}.");

    private InvalidRequestException? Count(KeyRange range)
    {
        _bytes += AroundElement + range.Bytes;
        // Of a scan an empty begin is the first key; here one key is meant.
        return range.Single is { Length: 0 } key ? Limits.Broken(key, _view) : Limits.Broken(range, _view);
    }

    private static InvalidRequestException? Broken(long timeToLive) =>
        timeToLive is > 0 and <= ClientLimits.TimeToLive
            ? null
            : new($"The time to live is {timeToLive} ms; expected 1 to {ClientLimits.TimeToLive} ms.");

    private static InvalidRequestException NoLease(long id) => new($"Invalid lease id {id}; ids are positive.");
}
