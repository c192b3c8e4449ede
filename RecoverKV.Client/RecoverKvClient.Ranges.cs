using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reads;

namespace RecoverKV.Client;

/// <summary>Ranges of keys in one revision, and history.</summary>
public sealed partial class RecoverKvClient
{
    private Pages NewPages(string? node = null) => new(Map, _core.Asks, _clock, _options.Deadline, node);

    /// <summary>
    /// Reads a range of keys with their revisions, all of it as it was in one revision: the present one, or an earlier
    /// one while history has it. Everything is in memory at once;
    /// <see cref="ScanAsync(ScanOptions, CancellationToken)"/> gives items as they come.
    /// </summary>
    /// <param name="query">Which keys, and what of them.</param>
    /// <param name="consistency">What the first page promises; <see cref="ReadConsistency.Available"/> is not for
    /// ranges. The others are of its revision.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <remarks>Each page has the client's deadline. To sort by anything but keys, the client reads all that is within
    /// the bounds.</remarks>
    /// <exception cref="CompactedException">History does not reach back to the revision, or not any more.</exception>
    /// <exception cref="RevisionUnknownException">There is no such revision yet.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The consistency is not for ranges.</exception>
    public Task<RangeResult> RangeAsync(
        RangeQuery query, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            (int)consistency, (int)ReadConsistency.Stale, nameof(consistency));
        return Limits.Broken(query, View) is { } broken
            ? Task.FromException<RangeResult>(broken)
            : RangeRead.ReadAsync(NewPages(), query, consistency, cancellationToken);
    }

    /// <summary>Gives up history below a revision: what there was in it, and since, can still be read and watched.
    /// Nodes do so by themselves, too, as they are configured.</summary>
    /// <exception cref="CompactedException">It was given up already.</exception>
    /// <exception cref="RevisionUnknownException">There is no such revision yet.</exception>
    public Task CompactAsync(long revision, CancellationToken cancellationToken = default) =>
        DoAsync(new Compact(revision), Deadline, cancellationToken);
}
