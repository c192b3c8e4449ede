using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Server.Archive.Uploading;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>One run of this node's replica of a key space: the same actors, files and archiver as the default space
/// has, in an actor system without ports or threads. Thread-safe.</summary>
internal sealed class SpaceReplica : ISpaceHost, IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly SpaceHost _host;
    private readonly Guid _id;
    private Archiver? _archiver;

    private SpaceReplica(SpaceHost host, SpaceRecord space)
    {
        (_host, _id, Stopping) = (host, space.Id, _stopping.Token);
        List<Member> founders =
            space.Phase == SpacePhase.Founding ? [.. space.Nodes.Select(n => host.Catalogue.Find(n)!)] : [];
        Store = new NodeStore(host.Settings.ForSpace(
            space.Name, space.Id, host.Catalogue.DirectoryOf(space), space.Quota, founders, EtcdUrls));
    }

    /// <summary>What its fronts call.</summary>
    public NodeStore Store { get; }

    public RecoverKvNode Node => Store.Current!;

    /// <summary>Cancelled when the run ends.</summary>
    public CancellationToken Stopping { get; }

    public SpaceRecord Record => _host.Catalogue.Current.ById[_id];

    /// <inheritdoc/>
    public bool IsOpen => Record.Phase == SpacePhase.Open;

    /// <inheritdoc/>
    public RateLimits Limits => Record is var space ? new RateLimits(space.RateLimit, space.UserRateLimit) : default;

    /// <summary>Whether its view has it as a member.</summary>
    public bool IsMember => IsMemberOf(Store);

    public Service Service =>
        !Serves(Store) ? Service.None : Record.Nodes.Contains(_host.Self) ? Service.Full : Service.Leaving;

    /// <summary>Whether the replica of any space is a member that can take calls.</summary>
    public static bool Serves(NodeStore store) => IsMemberOf(store) && store.IsRunning
        && store.Progress is { IsStarting: false, HasLeft: false, CutOff.IsCancellationRequested: false };

    /// <exception cref="NodeFailedException">Its data directory cannot be used.</exception>
    public static async Task<SpaceReplica> StartAsync(SpaceHost host, SpaceRecord space, NodeLogger log)
    {
        var replica = new SpaceReplica(host, space);
        var (store, settings) = (replica.Store, replica.Store.Settings);
        var hosting = new NodeHost
        {
            Space = replica,
            ServesEtcd = settings.Etcd.Enabled,
            MemoryQuota = () => replica.Record.Quota is > 0 and var quota ? quota : null,
            Archive = () => replica._archiver?.Figures,
        };
        // Creating an actor system blocks its thread.
        store.Attach(await OwnThread.Run(() => RecoverKvNode.StartAsync(
            settings, NameResolver.System, null, default, log, store.Metrics, hosting, host.Default.Credentials))
                .Unwrap());
        if (settings.Archive is { } archive) replica._archiver = new Archiver(store, archive, log.For("archive"));
        return replica;
    }

    /// <inheritdoc/>
    public void Send(Member? to, PeerEnvelope envelope)
    {
        if ((to ?? _host.Catalogue.Find(envelope.Header.To.Name)) is { } peer)
            _host.Links.Send(peer, _id, envelope, Store.Settings.Memory.PeerLink);
    }

    /// <summary>The current view if this replica is the sequencer and no change is in progress; otherwise
    /// null.</summary>
    public async Task<ClusterView?> ListAsync() =>
        await Node.Gateway.AskAsync<MembershipReply>(new MembershipRequest(0, MembershipAction.List), default)
            is { Status: MembershipStatus.Done } reply ? reply.View : null;

    /// <summary>Its status; null if it does not respond within a second.</summary>
    public Task<NodeStatus?> StatusAsync() => StatusOfAsync(Store);

    /// <summary>The same for any space.</summary>
    public static async Task<NodeStatus?> StatusOfAsync(NodeStore store)
    {
        var asking = store.Gateway.StatusAsync().AsTask();
        await ((Task)asking.WaitAsync(TimeSpan.FromSeconds(1))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asking.IsCompletedSuccessfully ? await asking : null;
    }

    public async Task<ReplicaReport> ReportAsync()
    {
        var status = await StatusAsync();
        if (status?.Figures is not { } figures)
            return new ReplicaReport(_id) { Problem = status?.Reason ?? "the replica does not respond" };
        var leads = status is { IsSequencer: true, IsServing: true };
        return new ReplicaReport(_id)
        {
            Cluster = status.Cluster,
            Epoch = status.Epoch,
            IsServing = status.IsServing,
            Leads = leads,
            Members = leads ? [.. figures.Members.Select(member => member.Node)] : [],
            InSync = leads ? [.. figures.Members.Where(member => member.IsInSync).Select(member => member.Node)] : [],
            Learners = figures.Learners.Count,
            UsedBytes = figures.MemoryBytes,
            Keys = status.Keys,
            Revision = status.Revision,
            IsAuthEnabled = Node.Access.State.IsEnabled,
            Problem = status.Reason ?? figures.Archive?.Problem ?? _host.PortProblems.GetValueOrDefault(_id),
        };
    }

    /// <summary>Hands over if it is the sequencer, and writes a last checkpoint.</summary>
    public async Task LeaveAsync()
    {
        if (_archiver is not null) await _archiver.FlushAsync();
        await Node.LeaveAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        if (_archiver is not null) await _archiver.DisposeAsync();
        await Node.DisposeAsync();
        await Store.DisposeAsync();
        _stopping.Dispose();
    }

    private static bool IsMemberOf(NodeStore store) =>
        store.View is { Epoch: > 0 } view && view.Nodes.Any(node => node.Node == store.Settings.Self.Node.Name);

    private IReadOnlyList<string> EtcdUrls()
    {
        var (etcd, space) = (_host.Settings.Etcd, Record);
        var own = etcd.Advertised.FirstOrDefault(at => at.Node.Name == _host.Self);
        var scheme = etcd.Tls ? "https" : "http";
        return space.EtcdPort > 0
            ? [$"{scheme}://{(own ?? _host.Settings.Self).Host}:{space.EtcdPort + etcd.SpacePortOffset}"]
            : etcd.SpaceDomain.Length > 0 ? [$"{scheme}://{space.Name}.{etcd.SpaceDomain}:{own?.Port ?? etcd.Port}"]
            : [];
    }
}
