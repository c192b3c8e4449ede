using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Client;

// The members of IRecoverKvClient. Each one forwards to the connected client.
internal sealed partial class LazyClient
{
    public Task<GetResult> GetAsync(
        Key key, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GetAsync(key, consistency, cancellationToken), cancellationToken);

    public Task<IReadOnlyList<GetResult>> GetManyAsync(
        IReadOnlyList<Key> keys, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GetManyAsync(keys, consistency, cancellationToken), cancellationToken);

    public IAsyncEnumerable<ScanItem> ScanAsync(
        ScanOptions? options = null, CancellationToken cancellationToken = default) =>
        Enumerate(client => client.ScanAsync(options, cancellationToken), waitsForever: false, cancellationToken);

    public Task<RangeResult> RangeAsync(
        RangeQuery query, ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        CallAsync(client => client.RangeAsync(query, consistency, cancellationToken), cancellationToken);

    public Task<WriteResult> PutAsync(
        Key key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.PutAsync(key, value, cancellationToken), cancellationToken);

    public Task<WriteResult> PutAsync(
        Key key, ReadOnlyMemory<byte> value, PutOptions options, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.PutAsync(key, value, options, cancellationToken), cancellationToken);

    public Task<WriteResult> CompareAndSetAsync(
        Key key, ReadOnlyMemory<byte> value, long expectedUid, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.CompareAndSetAsync(key, value, expectedUid, cancellationToken), cancellationToken);

    public Task<WriteResult> DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.DeleteAsync(key, cancellationToken), cancellationToken);

    public Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.DeleteAsync(range, cancellationToken), cancellationToken);

    public Task<long> IncrementAsync(Key key, long by = 1, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.IncrementAsync(key, by, cancellationToken), cancellationToken);

    public Task<WriteResult> WriteAsync(
        IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.WriteAsync(operations, cancellationToken), cancellationToken);

    public Task<WriteResult> WriteAsync(
        IReadOnlyList<WriteOperation> operations, bool returnPrevious, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.WriteAsync(operations, returnPrevious, cancellationToken), cancellationToken);

    public Task<TransactionResult> TransactAsync(
        Transaction transaction, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.TransactAsync(transaction, cancellationToken), cancellationToken);

    public IAsyncEnumerable<WatchEvent> WatchAsync(
        KeyRange range, WatchOptions? options = null, CancellationToken cancellationToken = default) =>
        Enumerate(
            client => client.WatchAsync(range, options, cancellationToken), waitsForever: true, cancellationToken);

    public Task<HistoryResult> GetHistoryAsync(HistoryOptions options, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GetHistoryAsync(options, cancellationToken), cancellationToken);

    public IAsyncEnumerable<KeyChange> GetChangesAsync(
        KeyRange range, long revision, CancellationToken cancellationToken = default) =>
        Enumerate(
            client => client.GetChangesAsync(range, revision, cancellationToken), waitsForever: false,
            cancellationToken);

    public Task<long> GetRevisionAtAsync(
        KeyRange range, DateTimeOffset time, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GetRevisionAtAsync(range, time, cancellationToken), cancellationToken);

    public Task<Lease> GrantLeaseAsync(
        TimeSpan timeToLive, long id = 0, bool keepAlive = true, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GrantLeaseAsync(timeToLive, id, keepAlive, cancellationToken), cancellationToken);

    public Task RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.RevokeLeaseAsync(id, cancellationToken), cancellationToken);

    public Task<LeaseState?> KeepAliveAsync(long id, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.KeepAliveAsync(id, cancellationToken), cancellationToken);

    public Task<LeaseState?> GetLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GetLeaseAsync(id, cancellationToken), cancellationToken);

    public Task<IReadOnlyList<LeaseState>> ListLeasesAsync(CancellationToken cancellationToken = default) =>
        CallAsync(client => client.ListLeasesAsync(cancellationToken), cancellationToken);

    public Task<HeldLock> LockAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        CallAsync(
            client => client.LockAsync(name, options, cancellationToken), cancellationToken,
            waitsForever: options?.Wait is null);

    public Task<Leadership> CampaignAsync(
        string name, ReadOnlyMemory<byte> value, LockOptions? options = null,
        CancellationToken cancellationToken = default) =>
        CallAsync(
            client => client.CampaignAsync(name, value, options, cancellationToken), cancellationToken,
            waitsForever: options?.Wait is null);

    public IAsyncEnumerable<KeyValue> ObserveAsync(string name, CancellationToken cancellationToken = default) =>
        Enumerate(client => client.ObserveAsync(name, cancellationToken), waitsForever: true, cancellationToken);

    public Task WaitForAbsenceAsync(Key key, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.WaitForAbsenceAsync(key, cancellationToken), cancellationToken, waitsForever: true);

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GetStatusAsync(cancellationToken), cancellationToken);

    public Task<ClusterMembership> ListMembersAsync(
        ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.ListMembersAsync(consistency, cancellationToken), cancellationToken);

    public Task<ClusterMembership> AddMemberAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default) =>
        CallAsync(
            client => client.AddMemberAsync(name, address, expectedVersion, cancellationToken), cancellationToken);

    public Task<ClusterMembership> RemoveMemberAsync(
        string name, long? expectedVersion = null, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.RemoveMemberAsync(name, expectedVersion, cancellationToken), cancellationToken);

    public Task<ClusterMembership> ReplaceMemberAsync(
        string oldName, string newName, string address, long? expectedVersion = null,
        CancellationToken cancellationToken = default) =>
        CallAsync(
            client => client.ReplaceMemberAsync(oldName, newName, address, expectedVersion, cancellationToken),
            cancellationToken);

    public Task<ClusterMembership> UpdateMemberAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default) =>
        CallAsync(
            client => client.UpdateMemberAsync(name, address, expectedVersion, cancellationToken), cancellationToken);

    public Task<RevertPlan> PlanRevertAsync(
        KeyRange range, RevertTarget target, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.PlanRevertAsync(range, target, cancellationToken), cancellationToken);

    public Task<RevertResult> RevertAsync(
        KeyRange range, RevertTarget target, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.RevertAsync(range, target, cancellationToken), cancellationToken);

    public Task<ClusterMembership> AddObserverAsync(
        string name, string address, long? expectedVersion = null, CancellationToken cancellationToken = default) =>
        CallAsync(
            client => client.AddObserverAsync(name, address, expectedVersion, cancellationToken), cancellationToken);

    public Task<ClusterMembership> PromoteObserverAsync(
        string name, long? expectedVersion = null, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.PromoteObserverAsync(name, expectedVersion, cancellationToken), cancellationToken);

    public Task MoveSequencerAsync(string name, CancellationToken cancellationToken = default) =>
        CallAsync(client => client.MoveSequencerAsync(name, cancellationToken), cancellationToken);

    public Task<ClusterLimits> GetLimitsAsync(CancellationToken cancellationToken = default) =>
        CallAsync(client => client.GetLimitsAsync(cancellationToken), cancellationToken);

    public Task<ClusterMembership> RaiseLimitsAsync(
        int? maxKeyBytes = null, int? maxValueBytes = null, long? expectedVersion = null,
        CancellationToken cancellationToken = default) =>
        CallAsync(
            client => client.RaiseLimitsAsync(maxKeyBytes, maxValueBytes, expectedVersion, cancellationToken),
            cancellationToken);
}
