using System.Runtime.CompilerServices;
using System.Text;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Client;

/// <summary>
/// The operations of a <see cref="RecoverKvClient"/> that applications use. Depend on this interface to replace the
/// client with a fake in tests.
/// </summary>
/// <remarks>
/// A fake implements only the members without a default implementation, and every type that they return has a public
/// constructor. The interface is not disposable, because a client is shared and belongs to the code that created it.
/// </remarks>
public interface IRecoverKvClient
{
    /// <inheritdoc cref="RecoverKvClient.GetAsync(Key, ReadConsistency, CancellationToken)"/>
    Task<GetResult> GetAsync(
        Key key, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.GetManyAsync(IReadOnlyList{Key}, ReadConsistency, CancellationToken)"/>
    Task<IReadOnlyList<GetResult>> GetManyAsync(
        IReadOnlyList<Key> keys, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.ScanAsync(ScanOptions, CancellationToken)"/>
    IAsyncEnumerable<ScanItem> ScanAsync(ScanOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.RangeAsync(RangeQuery, ReadConsistency, CancellationToken)"/>
    Task<RangeResult> RangeAsync(
        RangeQuery query, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.PutAsync(Key, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<WriteResult> PutAsync(Key key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.PutAsync(Key, ReadOnlyMemory{byte}, PutOptions, CancellationToken)"/>
    Task<WriteResult> PutAsync(
        Key key, ReadOnlyMemory<byte> value, PutOptions options, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.CompareAndSetAsync(Key, ReadOnlyMemory{byte}, long, CancellationToken)"/>
    Task<WriteResult> CompareAndSetAsync(
        Key key, ReadOnlyMemory<byte> value, long expectedUid, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.DeleteAsync(Key, CancellationToken)"/>
    Task<WriteResult> DeleteAsync(Key key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.DeleteAsync(KeyRange, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.IncrementAsync(Key, long, CancellationToken)"/>
    Task<long> IncrementAsync(Key key, long by = 1, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.WriteAsync(IReadOnlyList{WriteOperation}, CancellationToken)"/>
    Task<WriteResult> WriteAsync(
        IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.WriteAsync(IReadOnlyList{WriteOperation}, bool, CancellationToken)"/>
    Task<WriteResult> WriteAsync(
        IReadOnlyList<WriteOperation> operations, bool returnPrevious, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.TransactAsync(Transaction, CancellationToken)"/>
    Task<TransactionResult> TransactAsync(Transaction transaction, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.WatchAsync(KeyRange, WatchOptions, CancellationToken)"/>
    IAsyncEnumerable<WatchEvent> WatchAsync(
        KeyRange range, WatchOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.GrantLeaseAsync(TimeSpan, long, bool, CancellationToken)"/>
    Task<Lease> GrantLeaseAsync(
        TimeSpan timeToLive, long id = 0, bool keepAlive = true, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.RevokeLeaseAsync(long, CancellationToken)"/>
    Task RevokeLeaseAsync(long id, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.KeepAliveAsync(long, CancellationToken)"/>
    Task<LeaseState?> KeepAliveAsync(long id, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.GetLeaseAsync(long, CancellationToken)"/>
    Task<LeaseState?> GetLeaseAsync(long id, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.ListLeasesAsync(CancellationToken)"/>
    Task<IReadOnlyList<LeaseState>> ListLeasesAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.LockAsync(string, LockOptions, CancellationToken)"/>
    Task<HeldLock> LockAsync(string name, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.CampaignAsync(string, ReadOnlyMemory{byte}, LockOptions, CancellationToken)"/>
    Task<Leadership> CampaignAsync(
        string name, ReadOnlyMemory<byte> value, LockOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.ObserveAsync(string, CancellationToken)"/>
    IAsyncEnumerable<KeyValue> ObserveAsync(string name, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.WaitForAbsenceAsync(Key, CancellationToken)"/>
    Task WaitForAbsenceAsync(Key key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.GetStatusAsync(CancellationToken)"/>
    Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.ListMembersAsync"/>
    Task<ClusterMembership> ListMembersAsync(
        ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.AddMemberAsync"/>
    Task<ClusterMembership> AddMemberAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.RemoveMemberAsync"/>
    Task<ClusterMembership> RemoveMemberAsync(
        string name, long? expectedVersion = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.ReplaceMemberAsync"/>
    Task<ClusterMembership> ReplaceMemberAsync(
        string oldName, string newName, string address, long? expectedVersion = null,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.UpdateMemberAsync"/>
    Task<ClusterMembership> UpdateMemberAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.MoveSequencerAsync"/>
    Task MoveSequencerAsync(string name, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.GetLimitsAsync"/>
    Task<ClusterLimits> GetLimitsAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="RecoverKvClient.RaiseLimitsAsync"/>
    Task<ClusterMembership> RaiseLimitsAsync(
        int? maxKeyBytes = null, int? maxValueBytes = null, long? expectedVersion = null,
        CancellationToken cancellationToken = default);

    // These have a default, so that a fake written for 0.2.0 still compiles.

    /// <inheritdoc cref="RecoverKvClient.GetHistoryAsync"/>
    Task<HistoryResult> GetHistoryAsync(HistoryOptions options, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(GetHistoryAsync)}.");

    /// <inheritdoc cref="RecoverKvClient.GetChangesAsync"/>
    IAsyncEnumerable<KeyChange> GetChangesAsync(
        KeyRange range, long revision, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(GetChangesAsync)}.");

    /// <inheritdoc cref="RecoverKvClient.GetRevisionAtAsync"/>
    Task<long> GetRevisionAtAsync(
        KeyRange range, DateTimeOffset time, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(GetRevisionAtAsync)}.");

    /// <inheritdoc cref="RecoverKvClient.PlanRevertAsync"/>
    Task<RevertPlan> PlanRevertAsync(
        KeyRange range, RevertTarget target, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(PlanRevertAsync)}.");

    /// <inheritdoc cref="RecoverKvClient.RevertAsync"/>
    Task<RevertResult> RevertAsync(
        KeyRange range, RevertTarget target, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(RevertAsync)}.");

    /// <inheritdoc cref="RecoverKvClient.AddObserverAsync"/>
    Task<ClusterMembership> AddObserverAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(AddObserverAsync)}.");

    /// <inheritdoc cref="RecoverKvClient.PromoteObserverAsync"/>
    Task<ClusterMembership> PromoteObserverAsync(
        string name, long? expectedVersion = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(PromoteObserverAsync)}.");

    // Shorter forms of the members above.

    /// <inheritdoc cref="RecoverKvClient.GetAsync(Key, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    Task<GetResult> GetAsync(Key key, CancellationToken cancellationToken) =>
        GetAsync(key, ReadConsistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.GetStaleAsync(Key, CancellationToken)"/>
    Task<GetResult> GetStaleAsync(Key key, CancellationToken cancellationToken = default) =>
        GetAsync(key, ReadConsistency.Stale, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.ScanAsync(KeyRange, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    IAsyncEnumerable<ScanItem> ScanAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        ScanAsync(new ScanOptions { Range = range }, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.RangeAsync(KeyRange, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    Task<RangeResult> RangeAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        RangeAsync(new RangeQuery { Range = range }, ReadConsistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.PutAsync(Key, string, CancellationToken)"/>
    Task<WriteResult> PutAsync(Key key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.PutAsync(Key, string, PutOptions, CancellationToken)"/>
    Task<WriteResult> PutAsync(
        Key key, string value, PutOptions options, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), options, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.PutAsync(Key, ReadOnlyMemory{byte}, bool, CancellationToken)"/>
    Task<WriteResult> PutAsync(
        Key key, ReadOnlyMemory<byte> value, bool returnPrevious, CancellationToken cancellationToken = default) =>
        WriteAsync([new(OperationKind.Put, key, value)], returnPrevious, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.PutAsync(Key, string, bool, CancellationToken)"/>
    Task<WriteResult> PutAsync(
        Key key, string value, bool returnPrevious, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), returnPrevious, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.PutIfAbsentAsync(Key, ReadOnlyMemory{byte}, CancellationToken)"/>
    Task<WriteResult> PutIfAbsentAsync(
        Key key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, value, 0, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.PutIfAbsentAsync(Key, string, CancellationToken)"/>
    Task<WriteResult> PutIfAbsentAsync(Key key, string value, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, value, 0, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.CompareAndSetAsync(Key, string, long, CancellationToken)"/>
    Task<WriteResult> CompareAndSetAsync(
        Key key, string value, long expectedUid, CancellationToken cancellationToken = default) =>
        CompareAndSetAsync(key, Encoding.UTF8.GetBytes(value), expectedUid, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.DeleteAsync(Key, bool, CancellationToken)"/>
    Task<WriteResult> DeleteAsync(Key key, bool returnPrevious, CancellationToken cancellationToken = default) =>
        WriteAsync([new(OperationKind.Delete, key, default)], returnPrevious, cancellationToken);

    /// <inheritdoc cref="RecoverKvClient.Transaction()"/>
    /// <remarks>Let a mock return <c>new TransactionBuilder(mock)</c>, which calls its <see cref="TransactAsync"/>.
    /// </remarks>
    TransactionBuilder Transaction() =>
        new(this);

    /// <inheritdoc cref="RecoverKvClient.CampaignAsync(string, string, LockOptions, CancellationToken)"/>
    Task<Leadership> CampaignAsync(
        string name, string value, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        CampaignAsync(name, Encoding.UTF8.GetBytes(value), options, cancellationToken);
}
