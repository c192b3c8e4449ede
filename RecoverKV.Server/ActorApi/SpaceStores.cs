using Akka.Actor;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Store;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Store;
using Failures = RecoverKV.Client.Akka.Store.Failures;

namespace RecoverKV.Server.ActorApi;

/// <summary>Serves <c>/user/spaces/NAME</c>, and what is sent to <c>/user/store</c>. Each user has its own store actor
/// in a key space. It starts with the first request, and stops when the space is deleted or the user has left. It has a
/// client of its own, so it needs no replica here and outlasts a move.</summary>
internal sealed class SpaceStores(NodeStore node, ClientUsers users) : UntypedActor, IWithTimers
{
    public const string Name = "spaces";

    private static readonly RecoverKvClientOptions ClientOptions = new() { UserSetting = "recoverkv.actors.user" };

    // A null id stands for this node's own replica of the default space.
    private readonly Dictionary<(Guid? Space, Principal User), (IActorRef Actor, Admission Admission)> _stores = [];
    private readonly StoreAddresses _addresses = new(node);

    // The space is null for /user/store.
    private sealed record Addressed(string? Space, object Message);

    private sealed record Sweep;

    public ITimerScheduler Timers { get; set; } = null!;

    private KeySpaces? Spaces => node.Current is { } run ? NodeHost.Of(run.System).Spaces as KeySpaces : null;

    private SpaceHost? Host => Spaces?.Host;

    public static Props PropsFor(NodeStore node, ClientUsers users) => Props.Create(() => new SpaceStores(node, users));

    public static Props PropsOfDefault(IActorRef stores) => Props.Create(() => new DefaultStore(stores));

    /// <summary>Moves the name of a space from a selection's path into its message, because Akka's untrusted mode
    /// admits only a fixed list of paths.</summary>
    public static ActorSelectionMessage Readdress(ActorSelectionMessage selection) =>
        selection.Elements is [SelectChildName { Name: "user" }, SelectChildName { Name: Name }, SelectChildName space]
            ? new ActorSelectionMessage(new Addressed(space.Name, selection.Message), selection.Elements[..2])
            : selection;

    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(Sweep), new Sweep(), TimeSpan.FromSeconds(1));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Addressed(var space, var inner) when StoreOf(space) is { } store:
                store.Tell(
                    inner is NodeProbe probe ? probe with { Nodes = _addresses.Current() } : inner,
                    Sender.Path.Name == "deadLetters" ? ActorRefs.NoSender : Sender);
                break;
            case Addressed(_, Identify identify):
                Sender.Tell(new ActorIdentity(identify.MessageId, null));
                break;
            case Addressed({ } space, StoreRequest request):
                Refuse(space, request);
                break;
            case StoreRequest request:
                Refuse("", request);
                break;
            case Sweep:
                StopUnused();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // An unknown name is not invalid: a new node has yet to get the catalogue.
    private void Refuse(string space, StoreRequest request)
    {
        var failure = SpaceName.Check(space) is { } problem
            ? new NotApplied(FailureReason.Invalid, $"{problem}.")
            : Failures.NotStarted(request, FailureReason.Unavailable, $"{SpaceName.Unknown} {space}.");
        Sender.Tell(failure with { CorrelationId = request.CorrelationId });
    }

    private IActorRef? StoreOf(string? name)
    {
        if (users.Of(Sender.Path.Address) is not { } user) return null;
        var space = name is null ? null : Host?.Resolve(name);
        if (space is null && name is not (null or SpaceName.Default)) return null;
        // A spare that has become a member keeps the actor that has its clients' watches and writes.
        var id = space?.Id ?? (name is not null && _stores.ContainsKey((Guid.Empty, user)) ? Guid.Empty : null);
        if (_stores.TryGetValue((id, user), out var running)) return running.Actor;

        var memory = space is null ? node.Settings.Memory : node.Settings.Memory.ForQuota(space.Quota);
        var admission = _stores.FirstOrDefault(other => other.Key.Space == id).Value.Admission ?? AdmissionOf(memory);
        var props = space is null
            ? StoreActor.PropsFor(
                () => node.ClientOf(user, ClientOptions), () => admission, () => ReplicaOf(node, user, node.CutOff))
            : StoreActor.PropsFor(
                () => node.ClientOf(
                    user, ClientOptions with { Space = name }, followsNewCluster: name == SpaceName.Default,
                    () => Spaces!.Locate(name!)),
                () => admission,
                () => ReplicaOf(Host?.Find(space.Id) is { Service: Service.Full } own ? own.Store : null, user));
        // Whoever knows the name can act as the user.
        return (_stores[(id, user)] = (Context.ActorOf(props, $"{Guid.NewGuid():N}"), admission)).Actor;
    }

    private Admission AdmissionOf(MemoryBudget memory)
    {
        var api = node.Settings.ActorApi;
        var limits = new StoreLimits { Requests = api.MaxRequests, Watches = api.MaxWatches, IsShared = true };
        var requests = memory.NewBudget(Use.NativeRequests);
        // The shares of the actor systems are parts of these.
        limits = limits with
        {
            Requests = (int)Math.Min(limits.Requests, requests.MaxBytes / Admission.RequestBytes),
            RequestBytes = Math.Min(limits.RequestBytes, requests.MaxBytes / Admission.Copies),
        };
        return new Admission(limits, new ActorRequests(node.Metrics).Answered)
        {
            Memory = new(requests, memory.NewBudget(Use.NativeResponses), memory.NewBudget(Use.Connections)),
        };
    }

    // Null if this node has no replica of the key space.
    private LocalReplica? ReplicaOf(NodeStore? space, Principal user, CancellationToken cutOff = default)
    {
        if (space is not { IsOutside: false }) return null;
        var writer = space.WriterOf(user, WritePromise.InOrder);
        return new LocalReplica(writer.IsReady ? writer : null, cutOff)
        {
            Serves = writer.IsReady && !node.IsDraining && space.Progress is { HasServed: true, LacksSequencer: false },
            Leads = space.Progress is { Leads: true },
        };
    }

    private void StopUnused()
    {
        var isRecent = users.Recent();
        foreach (var ((id, user), (store, _)) in _stores)
        {
            var space = id is null ? null : Host?.Catalogue.Current.ById.GetValueOrDefault(id.Value);
            if (isRecent(user) && space is not { Phase: SpacePhase.Deleted }) continue;
            Context.Stop(store);
            _stores.Remove((id, user));
        }
    }

    private sealed class DefaultStore(IActorRef stores) : UntypedActor
    {
        protected override void OnReceive(object message) => stores.Forward(new Addressed(null, message));
    }
}
