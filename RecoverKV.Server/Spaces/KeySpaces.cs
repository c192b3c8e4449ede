using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Server.Spaces.Control;
using RecoverKV.Server.Spaces.Fronts;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces;

/// <summary>A node's part in all key spaces: its replicas, the routing of clients, and the controller. It
/// outlives restarts of the default space. Thread-safe.</summary>
internal sealed class KeySpaces : ISpaceRouter, IAsyncDisposable
{
    // A controller that is stuck must not vouch for the pool.
    private static readonly TimeSpan MaxSurveyAge = TimeSpan.FromSeconds(20);

    private readonly PoolController _controller;
    private readonly PoolCommands _commands;
    private readonly RemovalGuard _removals;
    private readonly Lazy<SpaceCalls> _calls;
    private volatile Found? _found;

    public KeySpaces(NodeStore node, NodeLogger log)
    {
        Host = new SpaceHost(node, log);
        _controller = new PoolController(Host, log.For("spaces"));
        var errors = new FrontErrors(log.For("spaces"));
        var rescue = new SpaceRescue(Host, _controller, log.For("spaces"));
        _controller.FoundOrphans += rescue.AdoptComplete;
        _controller.Surveyed += survey => _found = survey is null ? null : new Found(
            SurveyFaults.Anonymize(SurveyFaults.Of(survey, survey.DescribeAll())), Host.Time.GetTimestamp());
        _commands = new PoolCommands(Host, _controller, rescue, errors);
        _removals = new RemovalGuard(Host, _controller);
        _calls = new(() => new SpaceCalls(Host, errors));
    }

    public SpaceHost Host { get; }

    /// <summary>Serves the HTTP calls of all spaces.</summary>
    public SpaceCalls Calls => _calls.Value;

    /// <summary>All spaces but the default one, as of the latest survey; null unless this node is the
    /// controller.</summary>
    public IReadOnlyList<SpaceInfo>? Overview => _controller.Latest?.DescribeAll();

    /// <inheritdoc/>
    public bool HasSpaces => !Host.Catalogue.Current.Spaces.IsEmpty || _controller.Latest is { Orphans.Count: > 0 };

    /// <inheritdoc/>
    public IReadOnlyList<PoolFault>? Faults =>
        _found is var (faults, at) && HasSpaces && Host.Time.GetElapsedTime(at) < MaxSurveyAge ? faults : null;

    /// <inheritdoc/>
    public RebuildState Rebuild(KeyValueState state, Guid cluster) =>
        Host.Rebuild(hasCatalogue: state.Find(CatalogueKeys.VersionKeyOf(cluster)) is not null);

    /// <inheritdoc/>
    public MembershipReply? Check(MembershipRequest request) => _removals.Check(request);

    /// <inheritdoc/>
    public bool MayServeSpaces => !Host.Loaded.IsCompleted || !Host.Catalogue.Current.Spaces.IsEmpty;

    /// <inheritdoc/>
    public Task<string?> CheckAuthAsync(Principal principal) =>
        Task.Run(() => new AuthGuard(this, _controller).CheckAsync(principal));

    /// <summary>The route of a client in this process, which is the same as at the node's port.</summary>
    public OwnNode.Route Locate(string name)
    {
        var isDefault = name == SpaceName.Default;
        var (_, refusal, redirect) = Route(new HandshakeRequest(Role.Client, Space: isDefault ? "" : name));
        var replica = isDefault ? Host.Default : Host.Resolve(name) is { } space ? Host.Find(space.Id)?.Store : null;
        return refusal.Length > 0 ? new(null, refusal, redirect) : new(replica?.Current, Redirect: redirect);
    }

    /// <inheritdoc/>
    public SpaceRoute Route(HandshakeRequest request)
    {
        var name = request.Space;
        // A spare accepts the connection, so that clients that ignore the redirect can still ask for its status.
        if (name.Length == 0) return new SpaceRoute(null, "", Redirect(request, Host.Resolve(SpaceName.Default)));
        if (SpaceName.Check(name) is { } problem) return new SpaceRoute(null, problem);
        if (!Host.Catalogue.Current.Spaces.TryGetValue(name, out var space))
            return new SpaceRoute(null, Host.Loaded.IsCompleted ? $"{SpaceName.Unknown} {name}" : NodeStatus.Starting);
        if (Host.Find(space.Id) is { Store.IsRunning: true, Node: { View.Epoch: > 0, Clients: { } clients } })
            return new SpaceRoute(clients);
        return new SpaceRoute(null, $"{Host.Self} runs no replica of {name}", Redirect(request, space));
    }

    /// <inheritdoc/>
    public void Accept(HandshakeRequest request, PeerConnection connection)
    {
        if (request.Role == Role.Spaces) Host.Links.Accept(request.From, connection);
        else Calls.Accept(connection);
    }

    /// <inheritdoc/>
    public Task<PoolReply> HandleAsync(PoolRequest request, Principal principal, string origin) =>
        Task.Run(async () => (await _commands.HandleAsync(request.Body, principal, origin)).To(request));

    /// <inheritdoc cref="SpaceCalls.DrainAsync"/>
    public Task DrainAsync() => _calls.IsValueCreated || Host.LocatedAt > 0 ? Calls.DrainAsync() : Task.CompletedTask;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _controller.DisposeAsync();
        await Host.DisposeAsync();
        if (_calls.IsValueCreated) await Calls.DisposeAsync();
    }

    // A front knows the members. The list must fit into a handshake.
    private string Redirect(HandshakeRequest request, SpaceRecord? space)
    {
        if (request.IsFront || space is null) return "";
        var length = 0;
        return string.Join(',', space.Nodes.Shuffle().Concat(space.Leaving).Where(node => node != Host.Self)
            .Select(node => Host.Catalogue.Find(node)!.Endpoint)
            .TakeWhile(address => (length += address.Length + 1) < 800));
    }

    private sealed record Found(List<PoolFault> Faults, long At);
}
