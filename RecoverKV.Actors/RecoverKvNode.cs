using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Output;
using RecoverKV.Actors.Pool;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors;

/// <summary>Why a node ended.</summary>
public enum NodeExit
{
    /// <summary>It left in good order, because it was asked to.</summary>
    Left = 0,

    /// <summary>It must be started again: its actor system was quarantined, or its data folder set aside
    /// (R11).</summary>
    Restart = 1,
}

/// <summary>One running node: actor system, replica, gateway, and its data folder. Thread-safe.</summary>
/// <remarks>It serves only the native protocol. <c>RecoverKvServer</c> of the package RecoverKV.Server adds the other
/// APIs, and restarts the node when it asks for that.</remarks>
public sealed class RecoverKvNode : IAsyncDisposable
{
    private static readonly TimeSpan ShutdownLimit = TimeSpan.FromSeconds(10);
    private readonly DataFolder _folder;
    private readonly Owner _owner;
    private readonly IActorRef _supervisor;
    private readonly IActorRef _gateway;
    private readonly Action<string>? _notice;
    private readonly NodeLogger _log;
    private readonly Task _accessChanges;

    private RecoverKvNode(
        NodeSettings settings, DataFolder folder, ActorSystem system, Owner owner, IActorRef supervisor,
        IActorRef gateway, Action<string>? notice, NodeLogger log, bool closesLog)
    {
        (Settings, _folder, System, _owner, _supervisor, _gateway, _notice, _log) =
            (settings, folder, system, owner, supervisor, gateway, notice, log);
        Network = ListenerContext.Of(system)!;
        Gateway = GatewayLink.Of(system);
        if (Runtime.Send is null)
        {
            Pool = new NodePool(system, () => owner.View, Gateway, folder.Cluster);
        }
        else
        {
            var warnings = new RateLimitedLog(log.For(nameof(ClientListener)));
            Clients = new ClientListener(
                (ExtendedActorSystem)system, Network, Strands.Of(system),
                line => warnings.Add(LogEvents.ClientDisconnected, line));
        }

        _accessChanges = ChangeAccessAsync();
        Completion = closesLog ? EndAndCloseLogAsync() : EndAsync();
    }

    /// <summary>What it was started with.</summary>
    public NodeSettings Settings { get; }

    /// <summary>The nodes and limits of the view that its replica has accepted, with epoch 0 if there is none; null
    /// until the replica has started. Its sequencer is not kept up to date.</summary>
    internal ClusterView? View => _owner.View;

    /// <summary>The cluster that its data belongs to; empty if it has not been in one.</summary>
    internal Guid Cluster => View?.Cluster is { } cluster && cluster != Guid.Empty ? cluster : _folder.Cluster;

    /// <summary>R12: whether it is out of service, because it has given way to the cluster that lists it.</summary>
    internal bool IsSuperseded => _folder.Superseded is not null;

    /// <inheritdoc cref="MembershipFeed.Changed"/>
    internal event Action<ClusterView> MembershipChanged
    {
        add => _owner.Feed.Changed += value;
        remove => _owner.Feed.Changed -= value;
    }

    /// <summary>When the certificate that it uses now expires; null without TLS.</summary>
    internal DateTimeOffset? CertificateExpiry => ListenerContext.Of(System)?.Tls?.Current.Certificate?.NotAfter;

    /// <summary>How far its replica is.</summary>
    internal ReplicaProgress Progress => _owner.Progress;

    /// <inheritdoc cref="NodeHost.Runtime"/>
    internal SpaceRuntime Runtime => NodeHost.Of(System).Runtime;

    /// <summary>Its part in the pool; null unless it has the node's port.</summary>
    internal NodePool? Pool { get; }

    /// <summary>Takes its clients if it has no port of its own.</summary>
    internal ClientListener? Clients { get; }

    /// <summary>Sends requests as the node itself.</summary>
    internal GatewayLink Gateway { get; }

    /// <summary>What its connections use.</summary>
    internal ListenerContext Network { get; }

    /// <inheritdoc cref="DataFolder.Checkpoints"/>
    internal OpenCheckpoints Checkpoints => _folder.Checkpoints;

    /// <summary>Its actor system.</summary>
    internal ActorSystem System { get; }

    /// <summary>Ends when the node has ended and let go of its data folder and port: with the reason, or with a
    /// <see cref="NodeFailedException"/>.</summary>
    public Task<NodeExit> Completion { get; }

    /// <summary>Starts a node; returns when it listens. Its replica replays its journal after that.</summary>
    /// <exception cref="NodeFailedException">A wrong setting (<see cref="InvalidSettingsException"/>), a port in use, a
    /// data folder that is in use, of another node, or damaged again and again.</exception>
    public static Task<RecoverKvNode> StartAsync(Config config) => StartAsync(NodeSettings.Load(config));

    /// <summary>Starts a node; returns when it listens. Its replica replays its journal after that.</summary>
    /// <param name="settings">The node's settings. <see cref="NodeSettings.LoggerFactory"/> redirects its log.</param>
    /// <param name="notice">Receives a line when the start has to wait, because the disk is full or another program has
    /// locked the journal, and when a damaged data directory is quarantined. If null, the start fails instead of
    /// waiting.</param>
    /// <param name="cancellation">Ends that wait.</param>
    /// <exception cref="NodeFailedException">As above.</exception>
    public static Task<RecoverKvNode> StartAsync(
        NodeSettings settings, Action<string>? notice = null, CancellationToken cancellation = default) =>
        StartAsync(settings, NameResolver.System, notice, cancellation);

    /// <summary>Starts a node that resolves host names with the given resolver. A log that the caller passes outlives
    /// the node, and the caller closes it. So do credentials, which the caller watches.</summary>
    internal static async Task<RecoverKvNode> StartAsync(
        NodeSettings settings, NameResolver resolver, Action<string>? notice, CancellationToken cancellation,
        NodeLogger? sharedLog = null, NodeMetrics? metrics = null, NodeHost? host = null,
        NodeCredentials? credentials = null)
    {
        // Beside the start: only who needs one of them before it is ready waits for that one.
        _ = Task.Run(ControlCodec.Prepare, CancellationToken.None);
        var log = sharedLog ?? settings.CreateLog(StandardStream.WriteLogLine);
        if (host is null) WarnOfSettings(settings, log);
        DataFolder? folder = null;
        try
        {
            SqliteLibrary.Check();
            folder = await OpenAsync(settings, notice, log, cancellation).ConfigureAwait(false);
            if (folder.Cluster != Guid.Empty && !folder.IsSuccessor) settings = settings.WithExistingData();
            if (settings.Pool is { IsJoining: true, Contacts.Count: > 0 } && folder.Cluster != Guid.Empty)
            {
                var probing = new ListenerContext(settings, credentials) { Resolver = resolver };
                var strangers = await OtherCluster.ContactsAsync(probing, folder.Cluster).ConfigureAwait(false);
                if (strangers.Length > 0) settings = settings.WithForeignContacts(strangers);
            }

            var context = new ListenerContext(settings, credentials) { Resolver = resolver, Spaces = host?.Spaces };
            var system =
                CreateSystem(settings, folder, context, log, metrics ?? new NodeMetrics(), host ?? NodeHost.None);
            if (host?.Runtime.Send is null) AnnounceAddresses(settings, host?.Fronts ?? [], log);
            var owner = new Owner(context.Membership);
            if (credentials is null) _ = context.Tls?.WatchAsync(log.For(nameof(NodeCredentials)), owner.End);
            system.EventStream.Subscribe(
                system.ActorOf(Props.Create(() => new QuarantineWatch(owner)), "quarantine-watch"),
                typeof(ThisActorSystemQuarantinedEvent));
            var router = new RequestRouter(settings, system);
            var gateway = router.Gateway;
            var supervisor = system.ActorOf(ReplicaActor.PropsFor(settings, folder, owner, router), "node");
            context.Open(gateway);
            // A node that answers nobody must not look like one that runs.
            system.ActorOf(Props.Create(() => new Watch(owner, gateway, supervisor)), "watch");
            _ = system.WhenTerminated.ContinueWith(
                _ => owner.Failed(new NodeFailedException(
                    $"{settings.Self.Node} has stopped: its actor system was terminated")),
                TaskScheduler.Default);
            _ = context.Closed.Task.ContinueWith(
                closed => owner.Failed(NodeSockets.PortLost($"the native port of {settings.Self.Node}", closed.Result)),
                TaskScheduler.Default);
            return new RecoverKvNode(
                settings, folder, system, owner, supervisor, gateway, notice, log, closesLog: sharedLog is null);
        }
        catch
        {
            folder?.Dispose();
            if (sharedLog is null) log.Close();
            throw;
        }
    }

    // In this order, because a cluster whose root has a password no longer counts as new.
    private async Task ChangeAccessAsync()
    {
        var writer = new NodeWriter(() => this, Principal.Node);
        if (InitialRoot.Of(Settings) is { } root)
            await root.RunAsync(writer, Access, Logging.GetLogger(System, typeof(InitialRoot)).Write, _owner.End)
                .ConfigureAwait(false);
        await new RootReset(writer, _folder, Logging.GetLogger(System, typeof(RootReset)).Write)
            .RunAsync(_owner.End).ConfigureAwait(false);
    }

    private static void AnnounceAddresses(NodeSettings settings, IReadOnlyList<string> fronts, NodeLogger log)
    {
        var ports = string.Join(", ", fronts.Prepend($"clients and peers at {settings.Self.Endpoint}"));
        var message = $"{settings.Self.Node} (process {Environment.ProcessId}) serves {ports}";
        log.For(nameof(RecoverKvNode))(new LoggedEvent(LogEvents.NodeListening, message) { IsAnnounced = true });
    }

    private static void WarnOfSettings(NodeSettings settings, NodeLogger log)
    {
        foreach (var warning in settings.Warnings)
            log.For(nameof(RecoverKvNode))(new LoggedEvent(LogEvents.SettingWarning, warning));
        (string Key, bool IsSet)[] fronts =
        [
            ("grpc.enabled", settings.Grpc.Enabled), ("actors.enabled", settings.ActorApi.Enabled),
            ("etcd.enabled", settings.Etcd.Enabled), ("http.enabled", settings.Http.Enabled),
            ("otlp.endpoint", settings.Otlp.Endpoint is not null), ("archive.url", settings.Archive is not null),
        ];
        foreach (var (key, _) in fronts.Where(front => front.IsSet))
            log.For(nameof(RecoverKvNode))(new LoggedEvent(
                LogEvents.SettingWarning,
                $"recoverkv.{key} has no effect: RecoverKvNode serves only the native protocol. Start the node with "
                + "RecoverKvServer of the package RecoverKV.Server."));
    }

    private static async Task<DataFolder> OpenAsync(
        NodeSettings settings, Action<string>? notice, NodeLogger log, CancellationToken cancellation)
    {
        for (var told = false; ; told = true)
        {
            try
            {
                var folder = DataFolder.Open(settings.Data, settings.Self.Node, setDamagedAside: true);
                if (folder.Notice is { } aside) Report(log, notice, LogEvents.DataDirectoryQuarantined, aside);
                return folder;
            }
            catch (StorageUnavailableException e) when (notice is not null)
            {
                if (!told)
                    Report(
                        log, notice, LogEvents.DataDirectoryUnavailable, $"{e.Message} The node will keep retrying.");
            }

            await Task.Delay(FolderRetry, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Logs an event of the data directory while there is no actor system.</summary>
    private static void Report(NodeLogger log, Action<string>? notice, LogEventType type, string message)
    {
        log.For(nameof(RecoverKvNode))(new LoggedEvent(type, message));
        notice?.Invoke(message);
    }

    private static readonly TimeSpan FolderRetry = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether it refuses its data, because it is set to join <see cref="OtherCluster">another
    /// cluster</see>.</summary>
    internal async Task<bool> JoinsOtherClusterAsync(CancellationToken cancellation)
    {
        if (Settings.ProtocolOptions(Guid.Empty, 1, 0).ForeignContacts is not [_, ..] contacts) return false;
        while (View is null && !Completion.IsCompleted) await Task.Delay(50, cancellation).ConfigureAwait(false);
        return View is { Epoch: > 0 } view && !view.AllNodes.Any(node => contacts.Contains(node.Endpoint));
    }

    /// <summary>Connects a client in this process to the node's gateway.</summary>
    internal LocalConnection Connect(Principal principal, Action<IClientMessage> received, Func<bool> takesChanges) =>
        new((ExtendedActorSystem)System, _gateway, principal, received, takesChanges);

    /// <summary>Passes the message of a peer to the replica of a key space.</summary>
    internal void Deliver(PeerEnvelope envelope) => _supervisor.Tell(envelope, ActorRefs.NoSender);

    /// <summary>Notifies that replica that the connections of a node have ended, if that node is a member.</summary>
    internal void Disconnected(string peer)
    {
        if (View?.Nodes.Any(node => node.Node == peer) == true)
            _supervisor.Tell(new PeerDisconnected(peer), ActorRefs.NoSender);
    }

    /// <summary>R18: makes that replica check which nodes are alive, even if it rests.</summary>
    internal void CheckPeers() => _supervisor.Tell(new PeerFellSilent(), ActorRefs.NoSender);

    /// <summary>Sends a request of the archiver to the replica.</summary>
    /// <exception cref="AskTimeoutException">The replica is not running.</exception>
    internal Task<T> AskAsync<T>(ArchiveFeed.Request request, CancellationToken cancellation) =>
        _supervisor.Ask<T>(request, TimeSpan.FromSeconds(request is ArchiveFeed.Read ? 30 : 3), cancellation);

    /// <summary>A reader has found the checkpoint damaged, so the replica writes a new one.</summary>
    internal void RepairCheckpoint(Exception cause) =>
        _supervisor.Tell(new Storage.Scan.DiskScan.Damage(_folder.Store, cause));

    /// <summary>Authenticates the clients of its fronts.</summary>
    internal NodeAccess Access => field ??= NodeAccess.Of(System);

    /// <summary>Leaves in good order (R8): hands over or gives its lease back first, so that the others need not wait.
    /// Ends after a few lease times and a few seconds for a checkpoint in any case.</summary>
    public async Task LeaveAsync()
    {
        System.ActorSelection(ReplicaActor.Path).Tell(ReplicaActor.Leave.Instance);
        // A replica that is out of service cannot answer; it has nothing to hand over either.
        await Task.WhenAny(Completion, _owner.HasLeft, Task.Delay(3 * LeaseTime)).ConfigureAwait(false);
        if (_owner.HasLeft.IsCompleted)
            await Task.WhenAny(Completion, Task.Delay(LastCheckpoint)).ConfigureAwait(false);
        _owner.Left();
        await Completion.ConfigureAwait(false);
    }

    /// <summary>Ends at once, as a crash would, but lets go of the data folder and the port.</summary>
    public async ValueTask DisposeAsync()
    {
        // Without a reason, nothing is logged: the owner wants this end.
        _owner.Restart("");
        await Completion.ContinueWith(_ => { }, TaskScheduler.Default).ConfigureAwait(false);
    }

    // R10: the most time that a checkpoint before a clean stop may take; who stops a node often kills it after ten
    // seconds.
    private static readonly TimeSpan LastCheckpoint = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan DiskPause = TimeSpan.FromSeconds(5);

    private TimeSpan LeaseTime => Settings.ProtocolOptions(Guid.Empty, 1, 0).Lease;

    private async Task<NodeExit> EndAndCloseLogAsync()
    {
        try
        {
            return await EndAsync().ConfigureAwait(false);
        }
        finally
        {
            _log.Close();
        }
    }

    private async Task<NodeExit> EndAsync()
    {
        var end = await _owner.End.ConfigureAwait(false);
        var log = Logging.GetLogger(System, nameof(RecoverKvNode));
        if (end.Reason.Length > 0) log.Write(LogEvents.RestartRequired, end.Reason);
        var poolEnded = Pool?.DisposeAsync() ?? ValueTask.CompletedTask;
        try
        {
            // The replica first: nothing may be journalled once the folder is let go of.
            if (!System.WhenTerminated.IsCompleted) await _supervisor.GracefulStop(ShutdownLimit).ConfigureAwait(false);
            var ended = end.Exit == NodeExit.Left
                ? CoordinatedShutdown.Get(System).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance)
                : System.Terminate();
            await ended.WaitAsync(ShutdownLimit).ConfigureAwait(false);
            if (end.Retire) _folder.Retire();
            if (end.GivesWay is { IsEmpty: true } joined) _folder.RetireFor(joined.Cluster);
            else if (end.GivesWay is { } to) SupersededFile.Write(_folder, to.Peer, to.Cluster);
            // From here on the replica of another disk.
            if (end.Failure is DamagedDataException damage && _folder.Quarantine(damage) is { } told)
            {
                Report(_log, _notice, LogEvents.DataDirectoryQuarantined, told);
                return NodeExit.Restart;
            }
        }
        catch (Exception e) when (DurableFiles.IsFull(e) || JournalFile.IsPassing(e))
        {
            // The next start goes on with that.
            Report(
                _log, _notice, LogEvents.DataDirectoryUnavailable,
                $"Cannot modify the data directory {_folder.Path} at the moment: {e.OneLine()}");
            await Task.Delay(DiskPause).ConfigureAwait(false);
            return NodeExit.Restart;
        }
        finally
        {
            Clients?.Close();
            await _accessChanges.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _folder.Dispose();
            await poolEnded.ConfigureAwait(false);
        }

        return end.Failure is { } failure ? throw failure : end.Exit;
    }

    private static ActorSystem CreateSystem(
        NodeSettings settings, DataFolder folder, ListenerContext context, NodeLogger log, NodeMetrics metrics,
        NodeHost host)
    {
        var storage = JournalFile.Setups(
            folder.Journal, settings.Durability,
            newState: () => ReplicaCore.NewState(
                settings.WithLimits(folder.HasSmallLimits).ProtocolOptions(Guid.Empty, 1, 0)),
            // A running replica cannot resize this log, so it must fit into the share of the smallest quota.
            walQuota: DiskQuota.ShareOf(
                folder.Path, host.Runtime.DiskShare?.Invoke(SpaceDisk.MinQuota) ?? settings.Quota.Disk));
        var checkpoint = storage.OfType<CheckpointSetup>().Single();
        checkpoint.Loaded = host.Space.Loaded;
        checkpoint.LoadAhead();
        var setup = ActorSystemSetup.Create(
            [BootstrapSetup.Create().WithConfig(host.Runtime.Akka(settings)), context, log, metrics, host, .. storage]);
        try
        {
            return log.CreateSystem(NodeSettings.SystemName, setup);
        }
        catch (Exception e)
        {
            var cause = e;
            while (cause.InnerException is not null) cause = cause.InnerException;
            throw new NodeFailedException(
                settings.AkkaOverrides.IsEmpty || cause is SocketException or IOException
                    ? $"{settings.Self.Node} cannot listen on {settings.BindHost}:{settings.BindPort}: {cause.Message}"
                    : $"{settings.Self.Node} cannot start with the given akka settings: {cause.Message}",
                e);
        }
    }

    private sealed record NodeEnd(
        NodeExit Exit, string Reason = "", bool Retire = false, NodeFailedException? Failure = null,
        Effect.GiveWay? GivesWay = null);

    private sealed class Owner(MembershipFeed feed) : INodeOwner
    {
        private readonly TaskCompletionSource<NodeEnd> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<NodeEnd> End => _end.Task;

        private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task HasLeft => _left.Task;

        public ReplicaProgress Progress { get; } = new();

        public MembershipFeed Feed => feed;

        public ClusterView? View => feed.View;

        public void ViewChanged(ClusterView view) => feed.Publish(view);

        public void Leaves() => _left.TrySetResult();

        public void Left() => _end.TrySetResult(new NodeEnd(NodeExit.Left));

        public void StartOver(string reason) => _end.TrySetResult(new NodeEnd(NodeExit.Restart, reason, Retire: true));

        public void GiveWay(Effect.GiveWay to) => _end.TrySetResult(new NodeEnd(
            NodeExit.Restart,
            $"This node has founded a cluster, but {to.Peer} of {PeerIdentity.Describe(to.Cluster)} lists it. "
            + (to.IsEmpty ? "It holds no keys, and joins that cluster" : "It keeps its data, and stops serving"),
            GivesWay: to));

        public void Restart(string reason) => _end.TrySetResult(new NodeEnd(NodeExit.Restart, reason));

        public void Failed(NodeFailedException failure) =>
            _end.TrySetResult(new NodeEnd(NodeExit.Restart, Failure: failure));
    }

    /// <summary>What serves clients and peers does not end while the node runs.</summary>
    private sealed class Watch : ReceiveActor
    {
        public Watch(Owner owner, IActorRef gateway, IActorRef supervisor)
        {
            Context.Watch(gateway);
            Context.Watch(supervisor);
            Receive<Terminated>(ended => owner.Failed(
                new NodeFailedException($"The node has stopped: its {ended.ActorRef.Path.Name} actor was terminated")));
        }
    }

    private sealed class QuarantineWatch : ReceiveActor
    {
        public QuarantineWatch(Owner owner) => Receive<ThisActorSystemQuarantinedEvent>(e =>
            owner.Restart($"{e.RemoteAddress} has quarantined this node; restarting the actor system"));
    }
}
