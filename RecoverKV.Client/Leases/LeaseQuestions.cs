using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Leases;

/// <summary>Single questions about leases, to whoever leads.</summary>
internal sealed class LeaseQuestions(ClusterMap map, Asks asks, Func<long> clock, TimeSpan deadline)
{
    /// <summary>For the first attempt; doubles with each, as the answer may cross a thin link.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(Timing.WriteRetry);

    /// <returns>The answer, and when it was asked for.</returns>
    internal async Task<(IReadOnlyList<LeaseState> Leases, long AskedAt)> AskAsync(
        LeaseQuestion question, long lease, CancellationToken cancellation)
    {
        var end = clock() + (long)deadline.TotalMilliseconds;
        for (var refusals = 1; ; refusals++)
        {
            asks.ThrowIfClosed();
            if (map.Replaced is { } why) throw new NotDoneException($"The request failed: {why}");
            var asked = clock();
            var left = TimeSpan.FromMilliseconds(end - asked);
            if (left <= TimeSpan.Zero)
                throw new NotDoneException(map.Explain("The request failed: the sequencer did not respond in time."));
            if (map.Table is { Sequencer: { IsThere: true } node } table)
            {
                var patience = Patience * (1 << Math.Min(refusals - 1, 3));
                var reply = await asks.AskAsync<LeaseReply>(
                    node, id => new LeaseRequest(id, question, [lease], table.View.Cluster),
                    left < patience ? left : patience, cancellation).ConfigureAwait(false);
                if (reply is { Status: ReadStatus.Done }) return (reply.Leases, asked);
                if (reply is null && node.LastHeard < asked) node.Suspect();
            }

            map.WantView();
            await Task.Delay(Timing.BackoffAfter(refusals, Random.Shared), cancellation).ConfigureAwait(false);
        }
    }
}
