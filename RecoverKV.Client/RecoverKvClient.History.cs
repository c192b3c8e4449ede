using System.Runtime.CompilerServices;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Who changed which keys, and when.
public sealed partial class RecoverKvClient
{
    /// <summary>The cluster's key history.</summary>
    internal HistoryReader History
    {
        get
        {
            var replica = new FurthestReplica(() => NewPages());
            return new((request, cancellation) => ClientCall.Run(() => replica.ReadAsync(request, cancellation)));
        }
    }

    /// <summary>
    /// Lists the revisions that changed a key or a range, newest first, with their times and users. Deleted keys are
    /// included. It needs the permission to read the whole range.
    /// </summary>
    /// <param name="options">The range, and which part of its history to list.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <remarks>The read is linearizable. The client's deadline applies to each page.</remarks>
    public Task<HistoryResult> GetHistoryAsync(HistoryOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegative(options.Before);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.Limit);
        return RunAsync("history", () => History.ListAsync(options, cancellationToken));
    }

    /// <summary>
    /// Enumerates the keys of a range that one revision changed, in ascending byte order, with their versions before
    /// and after it.
    /// </summary>
    /// <param name="range">The keys to read.</param>
    /// <param name="revision">A revision above <see cref="HistoryResult.OldestRevision"/>.</param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <exception cref="CompactedException">The previous versions have been compacted.</exception>
    /// <exception cref="RevisionUnknownException">The revision does not exist yet.</exception>
    public IAsyncEnumerable<KeyChange> GetChangesAsync(
        KeyRange range, long revision, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(revision);
        var pages = History.ChangePagesAsync(range, revision - 1, revision, keysOnly: false, cancellationToken);
        return new BatchedEnumerable<KeyChange>(
            _telemetry.Track("changes", Detached(pages, default)), cancellationToken);

        static async IAsyncEnumerable<IEnumerable<KeyChange>> Detached(
            IAsyncEnumerable<IReadOnlyList<KeyChange>> pages, [EnumeratorCancellation] CancellationToken end)
        {
            await foreach (var page in pages.WithCancellation(end).ConfigureAwait(false))
            {
                yield return page.Where(HistoryReader.HasVersion).Select(change => new KeyChange(
                    change.Key.Detach(), change.Before is { } before ? Detach.Of(before) : null,
                    change.After is { } after ? Detach.Of(after) : null));
            }
        }
    }

    /// <summary>Gets the revision that was current at the end of a second, by the sequencer's clock.</summary>
    /// <param name="range">Keys that the user may read. The result is the same for all keys.</param>
    /// <param name="time">Any time within that second.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="CompactedException">The key history does not reach back to the time.</exception>
    /// <exception cref="RevisionUnknownException">The recorded times do not determine the revision.</exception>
    public Task<long> GetRevisionAtAsync(
        KeyRange range, DateTimeOffset time, CancellationToken cancellationToken = default) =>
        RunAsync("revision_at", () => History.RevisionAtAsync(range, time, cancellationToken));
}
