using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reads;

namespace RecoverKV.Client;

/// <summary>Reads the key history from any replica. Each has its own history files, so if one does not reach back far
/// enough, this continues at the one that reaches back furthest. Call it on the client's loop.</summary>
internal sealed class FurthestReplica(Func<Pages> newPages)
{
    private string? _furthest;

    public async Task<ScanReply> ReadAsync(ScanRequest request, CancellationToken cancellation)
    {
        var pages = newPages();
        pages.Prefer(_furthest);
        var reply = await pages.NextAsync(request, cancellation).ConfigureAwait(false);
        var (node, oldest) = (pages.Node, reply.History!.OldestRevision);
        if (node == _furthest || !NeedsOlder(request.History!, reply.History)) return reply;
        var window = request with { History = new HistoryQuery(HistoryQuestion.Window) };
        _furthest = node;
        foreach (var (other, page) in await pages.AskOthersAsync(window, cancellation).ConfigureAwait(false))
            if (page?.History?.OldestRevision < oldest) (_furthest, oldest) = (other, page.History.OldestRevision);
        if (_furthest == node) return reply;
        pages.Prefer(_furthest);
        return await pages.NextAsync(request, cancellation).ConfigureAwait(false);
    }

    // Revision 1 is the empty cluster.
    private static bool NeedsOlder(HistoryQuery query, HistoryPage page) => query.Question switch
    {
        HistoryQuestion.RevisionAt => page.OldestRevision > Math.Max(page.Earliest, 1),
        _ => page.OldestRevision > Math.Max(query.After, 1) && page.Omitted == 0,
    };
}
