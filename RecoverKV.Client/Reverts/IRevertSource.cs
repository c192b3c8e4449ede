using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Reverts;

/// <summary>Old records from outside the cluster, in ascending key order. They may end before the cluster's present,
/// or belong to the cluster that it was restored from.</summary>
internal interface IRevertSource
{
    Task<long> RevisionAtAsync(DateTimeOffset time, CancellationToken cancellation);

    /// <summary>The keys of a range at a revision.</summary>
    IAsyncEnumerable<KeyValue> RecordsAsync(KeyRange range, long revision, CancellationToken cancellation);

    /// <summary>The keys of a range that a revision changed.</summary>
    IAsyncEnumerable<PastChange> ChangesAsync(KeyRange range, long revision, CancellationToken cancellation);
}

/// <summary>A key before and after a revision (null if absent), and whether a later revision wrote it too.</summary>
internal sealed record PastChange(Key Key, KeyValue? Before, KeyValue? After, bool IsSuperseded = false);
