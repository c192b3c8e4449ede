using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>
/// The attempts at one request that may be repeated freely, such as a page of a scan. The pause between attempts is
/// short. The time allowed for a response can be long, because the response may be crossing a slow link, so that wait
/// ends as soon as the connection breaks or the view changes. Not thread-safe.
/// </summary>
/// <param name="map">The client's view of the cluster.</param>
/// <param name="requests">Sends the requests.</param>
/// <param name="clock">Monotonic milliseconds.</param>
/// <param name="timeout">The milliseconds allowed for the first response. They double, up to three times, after each
/// attempt that timed out although the node was sending.</param>
internal sealed class Attempts(ClusterMap map, PendingRequests requests, Func<long> clock, int timeout)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(Timing.Poll);

    private int _failures;
    private int _timeouts;

    /// <summary>Whether an attempt lasts as long as the node is heard, because the node may have to read its
    /// disk.</summary>
    internal bool IsPatient { get; init; }

    /// <summary>Whether the response can take seconds to cross a slow link, where a second copy would delay
    /// both.</summary>
    internal bool MayBeLarge { get; init; }

    /// <summary>Makes one attempt. Returns the response, or null if the caller should try again.</summary>
    internal async Task<T?> AskAsync<T>(
        NodeRoute node, Func<long, IClientMessage> request, long deadline, CancellationToken cancellation)
        where T : class, IClientMessage
    {
        var askedAt = clock();
        var (sentAt, end) = (askedAt, Math.Min(deadline, askedAt + (timeout << Math.Min(_timeouts, 3))));
        using var question = requests.Ask(node, request);
        while (!await requests.Loop.WaitAsync(question.Response, Poll, cancellation).ConfigureAwait(false))
        {
            var now = clock();
            if (node.ViewChangedAfter(askedAt)) return null;
            if (IsPatient) end = Math.Min(deadline, Math.Max(end, node.LastHeard + timeout));
            if (now >= end && !(now < deadline && MayBeArriving(node, askedAt, now)))
            {
                if (node.LastHeard <= askedAt) node.Suspect();
                else _timeouts++;
                return null;
            }

            if (now - askedAt < Timing.ReadRetry) continue;
            node.Doubt();
            map.WantView();
            // The node has answered a later probe, so the response is not in transit and the request may have been
            // dropped. The copy has the same id, so a late response to the original still counts.
            if (now - sentAt < timeout || !node.HasGot(sentAt)) continue;
            sentAt = now;
            question.Send();
        }

        return await question.Response.ConfigureAwait(false) as T;
    }

    /// <summary>Asks for a newer view and backs off before the next attempt, until a node announces one.</summary>
    internal async Task PauseAsync(CancellationToken cancellation)
    {
        map.WantView();
        var pause = TimeSpan.FromMilliseconds(Timing.BackoffAfter(++_failures, Random.Shared));
        var resumed = new TaskCompletionSource();
        map.Resumed += Resume;
        try
        {
            await requests.Loop.WaitAsync(resumed.Task, pause, cancellation).ConfigureAwait(false);
        }
        finally
        {
            map.Resumed -= Resume;
        }

        void Resume() => resumed.TrySetResult();
    }

    // The node is sending, and its response to a later probe is still behind that. The limit leaves time for a node
    // with a better link.
    private bool MayBeArriving(NodeRoute node, long askedAt, long now) =>
        MayBeLarge && now - node.LastHeard < timeout && !node.HasGot(askedAt) && now - askedAt < 4 * timeout;
}
