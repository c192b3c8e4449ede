using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces.Hosting;

/// <inheritdoc cref="IPoolRoot"/>
internal sealed class PoolRoot(NodeStore store) : IPoolRoot
{
    private const string Unavailable = "the default space is not available";

    public Guid Cluster => store.Current!.Cluster;

    public ClusterView? View => store.View;

    public IReadOnlyList<PoolMember> Gossip => store.Current!.Network.Pool;

    public Guid? Joined => store.Current!.Pool!.Membership.Cluster;

    public bool IsAuthEnabled => store.Current!.Access.State.IsEnabled;

    public Task<NodeStatus?> StatusAsync() => store.Gateway.StatusAsync().AsTask();

    public async Task<PoolResult?> AuthorizeAsync(Principal principal, string origin)
    {
        if (store.Current?.Access is not { } access || !await access.RefreshAsync())
            return new PoolResult(PoolStatus.Retry, Unavailable);
        if (new AccessRules(access.State, principal).Check(Requirement.Root, "manage key spaces") is not { } denial)
            return null;
        access.Audit.Replied(principal, origin, denial.Error, denial.Text);
        return new PoolResult(PoolStatus.Refused, denial.Text) { AccessError = denial.Error };
    }

    public void Audit(Principal principal, string action) =>
        store.Current!.Access.Audit.Administered(principal, action);

    // The controller calls this in each round, so it needs no client.
    public async Task<ReadOnlyMemory<byte>?> ReadAsync(Key key)
    {
        var page = await store.Gateway.ScanAsync(
            Principal.Node, new ScanRequest(0, ReadConsistency.Linearizable, default, 1, Range: KeyRange.Only(key)));
        if (page?.Status != ReadStatus.Done) throw new NotDoneException(Unavailable);
        if (page.Items is not [var item]) return null;
        return item.Version.Value;
    }

    public async Task<List<StoredKey>> ReadAllAsync(Key prefix, CancellationToken stop)
    {
        await using var client = await store.ConnectAsync(Principal.Node, stop);
        var range = await client.RangeAsync(KeyRange.Prefix(prefix), stop);
        return [.. range.Items.Select(item => new StoredKey(item.Key, item.Value, item.ModRevision))];
    }

    public async Task<long?> TryWriteAsync(Key guard, long revision, List<StoredKey> keys, CancellationToken stop)
    {
        var puts = keys.ConvertAll(key => Operation.Put(key.Key, key.Value));
        var result = await store.WriterOf(Principal.Node)
            .ExecuteAsync(new Transaction([Condition.Unchanged(guard, revision)], puts, []), stop);
        return result.Transaction!.Succeeded ? result.Revision : null;
    }
}
