using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Reads;

/// <summary>One scan. The next page is asked for while the application works on this one.</summary>
internal sealed class Scan(Func<Pages> newPages, ScanOptions options, EventLoop loop)
{
    // The first page comes quickly, later ones cost less per item.
    private const int FirstPageItems = 512;

    internal async IAsyncEnumerable<IEnumerable<ScanItem>> PagesAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var left = options.Limit ?? long.MaxValue;
        var range = options.After is { } after ? options.Range.After(after, options.Reverse) : options.Range;
        if (left == 0 || range.IsEmpty) yield break;
        var request = new ScanRequest(
            0, options.Consistency, default, (int)Math.Min(left, FirstPageItems), Range: range,
            Reverse: options.Reverse, Query: options.Revision == 0 ? null : new() { Revision = options.Revision });
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var pages = newPages();
        var next = pages.NextAsync(request, end.Token);
        try
        {
            do
            {
                var page = await loop.ResumeAfterAsync(next).ConfigureAwait(false);
                left -= page.Items.Count;
                var isLast = page.Next.IsEmpty || left <= 0;
                request = request with { Cursor = page.Next, MaxItems = (int)Math.Min(left, Pages.Items) };
                if (options is { Revision: 0, AllowMixedRevisions: false })
                    request = request with { Query = request.Query ?? new() { Revision = page.Revision } };
                if (!isLast) next = ContinueAsync(pages, request, end.Token);
                yield return page.Items.Select(Detach.Of);
                if (isLast) yield break;
            }
            while (true);
        }
        finally
        {
            // The page that nobody wants any more.
            end.Cancel();
            await ((Task)loop.ResumeAfterAsync(next)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<ScanReply> ContinueAsync(Pages pages, ScanRequest request, CancellationToken cancellation)
    {
        try
        {
            return await pages.NextAsync(request, cancellation).ConfigureAwait(false);
        }
        catch (CompactedException e) when (options.Revision == 0)
        {
            throw new CompactedException(
                "The scan failed: the revision of its first page has been compacted. Repeat the scan, keep more "
                + "history on the nodes, or set ScanOptions.AllowMixedRevisions.", e.FirstRevision)
            {
                IsDuringScan = true,
            };
        }
    }
}
