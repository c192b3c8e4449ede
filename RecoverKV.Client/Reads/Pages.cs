using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Reads;

/// <summary>Asks for the pages of one range: a node, and another one if that cannot go on, unless only one is to be
/// asked. One page at a time.</summary>
internal sealed class Pages(ClusterMap map, PendingRequests requests, Func<long> clock, TimeSpan deadline, string? only)
{
    /// <summary>The most items to ask for at once.</summary>
    internal const int Items = 4096;

    /// <summary>The milliseconds allowed for the first attempt at a page.</summary>
    private const int FirstTimeout = 1000;

    private NodeRoute? _node;

    /// <summary>The node that has sent the last page.</summary>
    internal string? Node => _node?.Node;

    /// <summary>Asks this node first for the next page, if it responds to reads.</summary>
    internal void Prefer(string? name) =>
        _node = Array.Find(map.Table!.Called, node => node.Node == name && node.AnswersReads(clock())) ?? _node;

    /// <summary>Asks each of the other nodes once. The page is null if a node has not responded.</summary>
    internal Task<(string Node, ScanReply? Page)[]> AskOthersAsync(ScanRequest request, CancellationToken cancellation)
    {
        var (end, store) = (clock() + (long)deadline.TotalMilliseconds, map.Table!.View.Cluster);
        return Task.WhenAll(map.Table.Called.Where(node => node != _node && node.IsThere).Select(async node => (
            node.Node,
            await new Attempts(map, requests, clock, 2 * FirstTimeout).AskAsync<ScanReply>(
                node, id => request with { Id = id, Cluster = store }, end, cancellation).ConfigureAwait(false))));
    }

    /// <summary>The page that comes next.</summary>
    /// <param name="request">What is asked; its id and store are set here.</param>
    /// <param name="cancellation">Ends the wait.</param>
    internal async Task<ScanReply> NextAsync(ScanRequest request, CancellationToken cancellation)
    {
        var end = clock() + (long)deadline.TotalMilliseconds;
        var unknown = 0;
        var what = request.History is null ? "scan"
            : request.History is { AsWriter: true } or { After: long.MaxValue } ? "request"
            : "history request";
        var attempts = new Attempts(map, requests, clock, FirstTimeout)
        {
            IsPatient = request.History is not null,
            MayBeLarge = true,
        };
        while (true)
        {
            if (map.Replaced is { } why) throw new NotDoneException($"The {what} failed: {why}");
            if (clock() >= end)
                throw new NotDoneException(
                    $"The {what} failed: {(only is null ? "no node responded" : $"node {only} did not respond")} "
                    + map.Explain("in time."));
            var store = map.Table!.View.Cluster;
            if (_node is null || !map.Table.Called.Contains(_node)) _node = Pick(request.Consistency);
            var node = _node;
            var page = await attempts.AskAsync<ScanReply>(
                node, id => request with { Id = id, Cluster = store }, end, cancellation).ConfigureAwait(false);
            switch (page?.Status)
            {
                case ReadStatus.Done when request.History is not null && page.History is null:
                    throw new NotDoneException($"The {what} failed: node {node.Node} must be upgraded.");
                case ReadStatus.Done:
                    return page;
                case ReadStatus.Invalid when page.Error != AccessError.None:
                    throw map.Refusal(page.Error, $"The {what} failed", page.Text);
                case ReadStatus.Invalid:
                    throw new InvalidRequestException(
                        $"Node {node.Node} refused the {what}: {page.Text ?? "the request exceeds a limit"}.");
                case ReadStatus.CursorLost:
                    throw new NotDoneException(
                        $"The scan failed: node {node.Node} cannot continue from another node's cursor; "
                        + "restart the scan.");
                case ReadStatus.Compacted:
                    throw new CompactedException(
                        $"The scan failed: the revision has been compacted; the oldest available is {page.Revision}.",
                        page.Revision);
                // Of a later page there is that revision: this node lags behind the one that gave the first.
                case ReadStatus.RevisionUnknown when request.Cursor.IsEmpty
                    && (request.Consistency == ReadConsistency.Linearizable || ++unknown >= map.Table.Called.Length):
                    throw new RevisionUnknownException("The scan failed: the revision does not exist yet.");
                case ReadStatus.NotAlive:
                    node.NotAlive(clock());
                    break;
            }

            _node = Pick(request.Consistency, node);
            await attempts.PauseAsync(cancellation).ConfigureAwait(false);
        }
    }

    private NodeRoute Pick(ReadConsistency consistency, NodeRoute? last = null) =>
        only is null ? map.PickReader(consistency, last) : map.NamedReader(only);
}
