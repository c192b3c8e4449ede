using System.Diagnostics.CodeAnalysis;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client.Akka.Store;

/// <summary>Answers the requests that are not written to the log. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore whose wait handle is never used holds no resource.")]
internal sealed class StoreReads
{
    private readonly SemaphoreSlim _largeReads = new(StoreLimits.LargeReads);

    internal static async Task<StoreReply> KeepAliveAsync(long lease, IWriter writer) =>
        await writer.KeepAliveAsync(lease, default).ConfigureAwait(false) is { } kept
            ? new LeaseRenewed(lease, TimeSpan.FromMilliseconds(kept.TimeToLive))
            : NoLease(lease);

    /// <summary>Returns the reply, or fails with the exception of the native client. A large read waits for its
    /// turn until the deadline.</summary>
    /// <param name="request">The request.</param>
    /// <param name="client">Reads the keys.</param>
    /// <param name="deadline">The time limit.</param>
    /// <param name="memory">Counts the reply on a node, which only encodes it; null in an application.</param>
    internal async Task<StoreReply> ReplyToAsync(
        StoreRequest request, RecoverKvClient client, TimeSpan deadline, ResultMemory? memory)
    {
        var reply = await ReadAsync(request, client, deadline, isCopied: memory is null).ConfigureAwait(false);
        var fits = memory is null || reply switch
        {
            ValueRead { Value: { } value } => memory.TryHold(value.Bytes.Length),
            RangePage { Items: var items } => memory.TryHold(
                items.Sum(static item => (long)item.Key.Length + item.Value.Length), items.Count),
            LeaseInfo { Keys: var keys } => memory.TryHold(keys.Sum(static key => (long)key.Length), keys.Count),
            _ => true,
        };
        return fits ? reply : Failures.NotStarted(request, FailureReason.Busy, "the node has no memory for the reply.");
    }

    private async Task<StoreReply> ReadAsync(
        StoreRequest request, RecoverKvClient client, TimeSpan deadline, bool isCopied)
    {
        if (request is Get get)
        {
            var read = await (isCopied
                ? client.GetAsync(get.Key, get.Consistency)
                : client.GetSliceAsync(get.Key, get.Consistency)).ConfigureAwait(false);
            return new ValueRead(get.Key, StoredValue.Of(read.Version)) { Age = read.Age };
        }

        if (!await _largeReads.WaitAsync(deadline).ConfigureAwait(false))
            return Failures.NotStarted(request, FailureReason.Busy, "too many ranges are being read.");
        try
        {
            return request is GetRange range
                ? await ReadRangeAsync(range, client).ConfigureAwait(false)
                : await ReadLeaseAsync(((LeaseTimeToLive)request).Lease, client).ConfigureAwait(false);
        }
        finally
        {
            _largeReads.Release();
        }
    }

    private static async Task<StoreReply> ReadRangeAsync(GetRange range, RecoverKvClient client)
    {
        var page = await client
            .RangePageAsync(range.Query, range.Consistency, StoreLimits.PageBytes, CancellationToken.None)
            .ConfigureAwait(false);
        return new RangePage(page.Revision, [.. page.Items], page.Count, page.More);
    }

    private static async Task<StoreReply> ReadLeaseAsync(long id, RecoverKvClient client) =>
        await client.GetLeaseAsync(id).ConfigureAwait(false) is { } lease
            ? new LeaseInfo(
                id, TimeSpan.FromMilliseconds(lease.TimeToLive), TimeSpan.FromMilliseconds(lease.Left), lease.Keys,
                lease.MoreKeys)
            : NoLease(id);

    private static NotApplied NoLease(long id) =>
        new(FailureReason.LeaseUnknown, $"Lease {id} does not exist or has expired.");
}
