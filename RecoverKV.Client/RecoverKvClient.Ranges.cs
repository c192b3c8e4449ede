using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reads;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Range reads at one revision, and the key history.
public sealed partial class RecoverKvClient
{
    private Pages NewPages(string? node = null) => new(Map, _core.PendingRequests, _clock, _options.Deadline, node);

    /// <summary>
    /// Reads a range of keys with their metadata at a single revision: the current one, or an earlier one that has not
    /// been compacted. The whole result is held in memory; use <see cref="ScanAsync(ScanOptions, CancellationToken)"/>
    /// to stream it.
    /// </summary>
    /// <param name="query">The keys to read, and the filters, order and limit.</param>
    /// <param name="consistency">The consistency level of the first page. Later pages are read at the revision of the
    /// first.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="CompactedException">The revision has been compacted, before or during the call.</exception>
    /// <exception cref="RevisionUnknownException">The revision does not exist yet.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The consistency level is
    /// <see cref="ReadConsistency.Available"/>.</exception>
    /// <remarks>
    /// The client's deadline applies to each page. To sort by anything other than the key, the client reads every key
    /// that matches the range and the revision filters.
    /// </remarks>
    public Task<RangeResult> RangeAsync(
        RangeQuery query, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        _telemetry.Start("range").Track(RangePageAsync(query, consistency, long.MaxValue, cancellationToken));

    /// <summary>
    /// Reads all keys of a range with their metadata at the current revision, with linearizable consistency. The whole
    /// result is held in memory.
    /// </summary>
    /// <param name="range">The keys to read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="CompactedException">The revision was compacted during the call.</exception>
    // Without the lower priority, RangeAsync(new() { ... }) would be ambiguous.
    [OverloadResolutionPriority(-1)]
    public Task<RangeResult> RangeAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        RangeAsync(new RangeQuery { Range = range }, ReadConsistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="RangeRead.ReadAsync"/>
    internal Task<RangeResult> RangePageAsync(
        RangeQuery query, ReadConsistency consistency, long maxBytes, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            (int)consistency, (int)ReadConsistency.Stale, nameof(consistency));
        return Limits.Broken(query, View) is { } broken
            ? Task.FromException<RangeResult>(Refuse(broken))
            : ClientCall.Run(() => RangeRead.ReadAsync(NewPages(), query, consistency, maxBytes, cancellationToken));
    }

    /// <summary>
    /// Compacts the key history before a revision. That revision and later ones can still be read and watched. Nodes
    /// also compact automatically, as configured. Unlike that, this also erases the nodes' history files up to the
    /// revision, even if it throws <see cref="CompactedException"/>.
    /// </summary>
    /// <exception cref="CompactedException">No history before the revision was left.</exception>
    /// <exception cref="RevisionUnknownException">The revision does not exist yet.</exception>
    public Task CompactAsync(long revision, CancellationToken cancellationToken = default) =>
        RunAsync("compact", () => CompactWithFilesAsync(revision, cancellationToken));

    // The replicated state calls a revision compacted that is only in history files, and the replicas erase it anyway.
    private async Task<WriteResult?> CompactWithFilesAsync(long revision, CancellationToken cancellation)
    {
        var deadline = Deadline;
        var isInFiles = revision > 1 && await IsInFilesAsync(revision, cancellation).ConfigureAwait(false);
        try
        {
            return await DoAsync(new Compact(revision), deadline, cancellation).ConfigureAwait(false);
        }
        catch (CompactedException) when (isInFiles)
        {
            return null;
        }
    }

    // The compaction may erase a secret, so no failure of this question keeps it from being sent.
    private async Task<bool> IsInFilesAsync(long revision, CancellationToken cancellation)
    {
        var replica = new FurthestReplica(() => new(Map, _core.PendingRequests, _clock, _options.Deadline / 4, null));
        try
        {
            var query = new HistoryQuery(HistoryQuestion.Window, After: revision - 1);
            var (page, _) = await new HistoryReader(replica.ReadAsync).AskAsync(KeyRange.All, query, cancellation)
                .ConfigureAwait(false);
            return page.OldestRevision < revision && revision <= page.Compacted;
        }
        catch (NotDoneException)
        {
            return false;
        }
    }
}
