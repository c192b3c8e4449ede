using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>Reads users and roles from any node that serves linearizable reads.</summary>
internal sealed class AccessQuestions(ClusterMap map, PendingRequests requests, Func<long> clock, TimeSpan deadline)
{
    /// <summary>Returns a reply with the status <see cref="ReadStatus.Done"/>. The request's id and cluster are set
    /// here.</summary>
    internal async Task<AccessReply> AskAsync(AccessRequest request, CancellationToken cancellation)
    {
        var end = clock() + (long)deadline.TotalMilliseconds;
        var attempts = new Attempts(map, requests, clock, Timing.WriteRetry);
        for (NodeRoute? node = null; ; await attempts.PauseAsync(cancellation).ConfigureAwait(false))
        {
            requests.ThrowIfClosed();
            if (map.Replaced is { } why) throw new NotDoneException($"The request failed: {why}");
            if (clock() >= end)
                throw new NotDoneException(map.Explain("The request failed: no node responded in time."));
            node = map.PickReader(ReadConsistency.Linearizable, node);
            var cluster = map.Table!.View.Cluster;
            var reply = await attempts.AskAsync<AccessReply>(
                node, id => request with { Id = id, Cluster = cluster }, end, cancellation).ConfigureAwait(false);
            switch (reply)
            {
                case { Status: ReadStatus.Done }:
                    return reply;
                case { Error: not AccessError.None }:
                    throw map.Refusal(reply.Error, "The request failed", reply.Text);
                case { Status: ReadStatus.Invalid }:
                    throw new InvalidRequestException(reply.Text ?? "The request is invalid.");
                case { Status: ReadStatus.NotAlive }:
                    node.NotAlive(clock());
                    break;
            }
        }
    }

    /// <summary>All pages of a list of users or roles.</summary>
    internal async Task<IReadOnlyList<string>> ListAsync(AccessQuestion question, CancellationToken cancellation)
    {
        var names = new List<string>();
        AccessReply page;
        do
        {
            var request = new AccessRequest(0, question, names.Count == 0 ? "" : names[^1]);
            page = await AskAsync(request, cancellation).ConfigureAwait(false);
            names.AddRange(page.Names);
        }
        while (page is { More: true, Names.Count: > 0 });

        return names;
    }
}
