using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Leases;

/// <summary>Single questions about leases, to whoever leads.</summary>
internal sealed class LeaseQuestions(ClusterMap map, PendingRequests requests, Func<long> clock, TimeSpan deadline)
{
    /// <returns>The answer, and when it was asked for.</returns>
    internal async Task<(IReadOnlyList<LeaseState> Leases, long AskedAt)> AskAsync(
        LeaseQuestion question, long lease, CancellationToken cancellation)
    {
        var end = clock() + (long)deadline.TotalMilliseconds;
        var attempts = new Attempts(map, requests, clock, Timing.WriteRetry);
        while (true)
        {
            requests.ThrowIfClosed();
            if (map.Replaced is { } why) throw new NotDoneException($"The request failed: {why}");
            var asked = clock();
            if (asked >= end)
                throw new NotDoneException(map.Explain("The request failed: the sequencer did not respond in time."));
            if (map.Table is { Sequencer: { IsThere: true } node } table)
            {
                var reply = await attempts.AskAsync<LeaseReply>(
                    node, id => new LeaseRequest(id, question, [lease], table.View.Cluster), end, cancellation)
                    .ConfigureAwait(false);
                if (reply is { Status: ReadStatus.Done }) return (reply.Leases, asked);
                if (reply is { Error: not AccessError.None })
                    throw map.Refusal(reply.Error, "The request failed", reply.Text);
            }

            await attempts.PauseAsync(cancellation).ConfigureAwait(false);
        }
    }
}
