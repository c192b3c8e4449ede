using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Writes;

/// <summary>Counts the result of one request from its replica until a front has passed it on. Thread-safe.</summary>
internal sealed class ResultMemory(ByteBudget budget) : IDisposable
{
    // The reservation of a request covers a result of this size.
    private const int Free = 4 * 1024;

    private const int BytesPerItem = 128;
    private const long Returned = -1;

    private long _taken;

    /// <summary>The response, without its keys and values if they do not fit. An applied write cannot be
    /// refused.</summary>
    internal WriteAnswer Fit(WriteAnswer answer)
    {
        var bytes = RangesCodec.SizeOf(answer.Transaction) + BytesPerItem * ItemsOf(answer.Transaction);
        foreach (var version in answer.Previous) bytes += version?.Value.Length ?? 0;
        return TryHold(bytes) ? answer : answer.WithoutResults();
    }

    /// <summary>Counts a result of this size; false if it does not fit.</summary>
    internal bool TryHold(long bytes, int items = 0)
    {
        if ((bytes += BytesPerItem * items) <= Free) return true;
        if (!budget.TryTake(bytes)) return false;
        if (Interlocked.CompareExchange(ref _taken, bytes, 0) != 0) budget.Return(bytes);
        return true;
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _taken, Returned) is > 0 and var taken) budget.Return(taken);
    }

    private static long ItemsOf(TransactionOutcome? transaction) =>
        transaction?.Outcomes.Sum(static outcome => outcome.Items.Count + ItemsOf(outcome.Transaction)) ?? 0;
}
