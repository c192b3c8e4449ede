using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential.Etcd;

/// <summary>
/// Makes an older etcd report the error of a transaction that etcd 3.6 reports: that of the first operation that has
/// one. Older versions check all puts before the reads. A refused transaction has changed nothing, so its operations
/// can be tried one by one.
/// </summary>
internal sealed class ErrorsInOrder(IStore etcd) : IStore
{
    // It fails after the put before it has been checked, so that the put is not applied.
    private static readonly TransactionOperation Failing =
        new TransactionOperation.Read(new RangeQuery { Range = KeyRange.All, Revision = int.MaxValue });

    public async Task<Answer> DoAsync(Request request)
    {
        var answer = await etcd.DoAsync(request);
        return request is Request.Operate { Operation: TransactionOperation.Nested nested } && IsOfPut(answer)
            ? await FirstErrorAsync(nested) ?? answer
            : answer;
    }

    public Task<IEvents> WatchAsync(WatchRequest request, string? user) => etcd.WatchAsync(request, user);

    public ValueTask DisposeAsync() => etcd.DisposeAsync();

    private static bool IsOfPut(Answer answer) => answer.Refusal is Refusal.KeyUnknown or Refusal.LeaseUnknown;

    private async Task<Answer?> FirstErrorAsync(TransactionOperation operation)
    {
        switch (operation)
        {
            case TransactionOperation.Put:
                return await TryAsync([], operation, Failing) is var put && IsOfPut(put) ? put : null;
            case TransactionOperation.Read:
                return await TryAsync([], operation) is { Refusal: not null } read ? read : null;
            case TransactionOperation.Nested { Transaction: var transaction }:
                var holds = (await TryAsync(transaction.Conditions)).Outcome!.Transaction!.Succeeded;
                foreach (var next in holds ? transaction.Then : transaction.Else)
                    if (await FirstErrorAsync(next) is { } error) return error;
                return null;
            default:
                return null;
        }
    }

    private Task<Answer> TryAsync(IReadOnlyList<Condition> conditions, params TransactionOperation[] operations) =>
        etcd.DoAsync(new Request.Operate(new TransactionOperation.Nested(new Transaction(conditions, operations, []))));
}
