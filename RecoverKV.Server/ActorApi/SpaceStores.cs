using Akka.Actor;
using RecoverKV.Actors.Gateway;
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

/// <summary>Serves <c>/user/spaces/NAME</c>. The store actor of a key space starts with its first request, and stops
/// when the space is deleted. It has a client of its own, so it needs no replica here and outlasts a move.</summary>
internal sealed class SpaceStores(NodeStore node, IActorRef defaultStore, RequestObserver observer)
    : UntypedActor, IWithTimers
{
    public const string Name = "spaces";

    private readonly Dictionary<Guid, IActorRef> _stores = [];

    private sealed record Addressed(string Space, object Message);

    private sealed record Sweep;

    public ITimerScheduler Timers { get; set; } = null!;

    private KeySpaces? Spaces => node.Current is { } run ? NodeHost.Of(run.System).Spaces as KeySpaces : null;

    private SpaceHost? Host => Spaces?.Host;

    public static Props PropsFor(NodeStore node, IActorRef defaultStore, RequestObserver observer) =>
        Props.Create(() => new SpaceStores(node, defaultStore, observer));

    /// <summary>Moves the name of a space from a selection's path into its message, because Akka's untrusted mode
    /// admits only a fixed list of paths.</summary>
    public static ActorSelectionMessage Readdress(ActorSelectionMessage selection) =>
        selection.Elements is [SelectChildName { Name: "user" }, SelectChildName { Name: Name }, SelectChildName space]
            ? new ActorSelectionMessage(new Addressed(space.Name, selection.Message), selection.Elements[..2])
            : selection;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Addressed(var space, var inner) when StoreOf(space) is { } store:
                store.Forward(inner);
                break;
            case Addressed(_, Identify identify):
                Sender.Tell(new ActorIdentity(identify.MessageId, null));
                break;
            case Addressed(var space, StoreRequest request):
                Refuse(space, request);
                break;
            case StoreRequest request:
                Refuse("", request);
                break;
            case Sweep:
                StopDeleted();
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

    private IActorRef? StoreOf(string name)
    {
        // A spare that has become a member keeps the actor that has its clients' watches and writes.
        if (Host?.Resolve(name) is not { } space)
            return name == SpaceName.Default ? _stores.GetValueOrDefault(Guid.Empty, defaultStore) : null;
        if (_stores.TryGetValue(space.Id, out var running)) return running;
        var settings = node.Settings;
        var props = StoreActor.PropsFor(
            () => node.ClientOf(
                Principal.Named(settings.ActorApi.User), EndpointSystem.ClientOptions with { Space = name },
                followsNewCluster: name == SpaceName.Default, () => Spaces!.Locate(name)),
            EndpointSystem.LimitsOf(settings, settings.Memory.ForQuota(space.Quota)), observer,
            () => EndpointSystem.ReplicaOf(Host?.Find(space.Id) is { Service: Service.Full } own ? own.Store : null));
        if (_stores.Count == 0) Timers.StartPeriodicTimer(nameof(Sweep), new Sweep(), TimeSpan.FromSeconds(1));
        return _stores[space.Id] = Context.ActorOf(props, $"{name}.{space.Id:N}");
    }

    private void StopDeleted()
    {
        foreach (var (id, store) in _stores)
        {
            if (Host?.Catalogue.Current.ById.GetValueOrDefault(id) is not { Phase: SpacePhase.Deleted }) continue;
            Context.Stop(store);
            _stores.Remove(id);
        }
    }
}
