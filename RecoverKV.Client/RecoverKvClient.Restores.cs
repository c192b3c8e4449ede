using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

// R12: a restored cluster has the keys and leases of its backup. The locks and leases that another cluster has granted
// are sent as ones that do not exist, so the nodes refuse them as they refuse lost ones.
public sealed partial class RecoverKvClient
{
    private static readonly long s_unknownLease = Random.Shared.NextInt64(long.MaxValue / 2, long.MaxValue);

    private long Localize(long lease) =>
        lease != 0 && _options.GrantedLeases?.IsForeign(lease, ClusterId) == true ? s_unknownLease : lease;

    private Command? Localize(Command? command) => command switch
    {
        RevokeLease revoke => revoke with { Lease = Localize(revoke.Lease) },
        Transaction transaction when HasForeign(transaction) => Localize(transaction),
        _ => command,
    };

    private Transaction Localize(Transaction transaction) => transaction with
    {
        Conditions = [.. transaction.Conditions.Select(each => IsForeign(each) ? each.Never() : each)],
        Then = [.. transaction.Then.Select(Localize)],
        Else = [.. transaction.Else.Select(Localize)],
    };

    private TransactionOperation Localize(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put put => put with { Lease = Localize(put.Lease) },
        TransactionOperation.Nested nested => new TransactionOperation.Nested(Localize(nested.Transaction)),
        _ => operation,
    };

    private bool IsForeign(Condition condition) => condition.Cluster != Guid.Empty && condition.Cluster != ClusterId;

    private bool HasForeign(Transaction transaction) =>
        transaction.Conditions.Any(IsForeign) || transaction.Then.Concat(transaction.Else).Any(each => each switch
        {
            TransactionOperation.Put put => Localize(put.Lease) != put.Lease,
            TransactionOperation.Nested nested => HasForeign(nested.Transaction),
            _ => false,
        });
}
