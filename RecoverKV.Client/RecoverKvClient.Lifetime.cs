using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Diagnostics;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Connecting, receiving messages and shutting down.
public sealed partial class RecoverKvClient
{
    private readonly Func<long> _clock = static () => NodeConnections.Now;
    private readonly NodeConnections _connections;
    private readonly ClientCore _core;
    private readonly PoolQueue _poolQueue;
    private readonly SweepTimer _sweeps;
    private readonly ClientTelemetry _telemetry;
    private readonly ClusterEvents _events;
    private readonly TaskCompletionSource _found = new();
    private readonly ContactPoint[] _contacts;
    private readonly PasswordLogin? _login;
    private readonly RecoverKvClientOptions _options;
    private int _disposed;

    // The contact points, and then the latest addresses to which nodes have redirected this client.
    private volatile ContactPoint[] _candidates;

    private RecoverKvClient(RecoverKvClientOptions options, ContactPoint[] contacts)
    {
        (_options, _contacts, _candidates) = (options, contacts, contacts);
        var local = options.OwnNode;
        var idleSweep = TimeSpan.FromMilliseconds(local is null ? Timing.IdleSweep : Timing.FrontIdleSweep);
        _sweeps = new SweepTimer(Loop, idleSweep, Sweep, IsIdle);
        _poolQueue = new PoolQueue(Loop, _sweeps.Wake);
        _telemetry = new ClientTelemetry(contacts[0], options.Space ?? SpaceName.Default, _poolQueue.Add);
        _events = new ClusterEvents(_telemetry, options.Listener);
        _login = options.User is null ? null : new PasswordLogin(options, Loop);
        _connections = new NodeConnections(Loop, options.Tls, Received, Lost, StillComing)
        {
            Login = options.Delegation is { } delegation ? new DelegatedLogin(delegation) : _login,
            Replaced = ConnectionReplaced,
            Redirected = Redirected,
            Space = options.SpaceOnWire,
            OwnNode = local,
        };
        _core = new ClientCore(Send, _clock, Random.Shared, _poolQueue.Add, Loop);
        (_core.Map.Choosing, _core.Map.NeedsSweep) = (true, _sweeps.Wake);
        (_core.Map.AskContacts, _core.Map.LoginFailure) = (AskContacts, () => _connections.Login?.Failure);
        if (options.Zone is not null || local is not null)
            _core.Map.Preference = new ReadPreference(options.Zone, local?.Address);
        _sweeps.Wake();
    }

    /// <summary>The client's thread.</summary>
    internal EventLoop Loop { get; } = new();

    private ClusterMap Map => _core.Map;

    /// <summary>Whether the nodes have another store now: this client is of no use any more.</summary>
    internal bool IsReplaced => Map.Replaced is not null;

    /// <summary>The contact points for the client that follows a <see cref="IsReplaced">replaced</see> one: the
    /// addresses at which this one has found the new cluster, and the original ones, which may be long gone.</summary>
    internal IReadOnlyList<string> NextContactPoints(IEnumerable<string> original) =>
        [.. Map.Table!.All.Where(node => node.IsStranger).Select(node => node.Where.ToString()).Union(original)];

    /// <summary>Whether it was disposed of.</summary>
    internal bool IsDisposed => Volatile.Read(ref _disposed) != 0;

    /// <summary>Why a node refused the client's password, as a sentence; null if none did.</summary>
    internal string? LoginFailure => _login?.Failure is { } failure ? $"T{failure[1..]}." : null;

    private ClusterView View => Map.Table!.View;

    private long Deadline => _clock() + (long)_options.Deadline.TotalMilliseconds;

    private Administration Admin => new(Map, _core.PendingRequests, _clock, _options.Deadline, _options.ChaosSecret);

    /// <summary>
    /// Closes the client. Each pending call fails with <see cref="NotDoneException"/> or, if it is a write that may
    /// have been applied, with <see cref="OutcomeUnknownException"/>. A client that has written also tells the cluster
    /// to drop the results that it keeps for retries, and waits up to 0.2 s for that.
    /// </summary>
    public ValueTask DisposeAsync() => new(ClientCall.Run(CloseAsync));

    private async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        _core.Close("the client was closed.");
        if (_core.Writes.ReleaseResults() is { } released)
            await Loop.WaitAsync(released, TimeSpan.FromMilliseconds(Timing.Release), default).ConfigureAwait(false);
        // Closing a socket while the loop waits for it would reset the connection.
        await Loop.YieldAsync().ConfigureAwait(false);
        _connections.Close();
        _sweeps.Wake();
    }

    private static async Task<RecoverKvClient> FindClusterAsync(
        ContactPoint[] points, RecoverKvClientOptions options, CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var client = new RecoverKvClient(options, points);
        using var timer = client.Loop.CancelAfter(end, options.ConnectTimeout);
        try
        {
            await client.FindAsync(end.Token).ConfigureAwait(false);
            if (!options.DefersLoginFailure) client.CheckLogin();
            return client;
        }
        catch (OperationCanceledException e)
        {
            var failures = client._candidates.Select(client._connections.Failure).OfType<string>().Distinct().ToArray();
            await client.DisposeAsync().ConfigureAwait(false);
            if (cancellation.IsCancellationRequested) throw;
            var why = failures.Length == 0 ? "." : $": {string.Join("; ", failures)}.";
            throw new NotDoneException(
                $"No node answered at {string.Join(", ", points.AsEnumerable())} "
                + $"within {options.ConnectTimeout.TotalSeconds:0.#} s{why}", e);
        }
        catch
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    // A view arrives only after the login on its connection.
    private void CheckLogin()
    {
        if (_login is null) return;
        if (LoginFailure is { } failure) throw new AuthenticationFailedException(failure);
        // A pool briefly lists a replica at a placeholder address. No login is sent there either.
        _options.CheckPasswordTargets(Map.Table!.Called.Select(node => node.Where)
            .Where(point => !point.Host.EndsWith(".invalid", StringComparison.Ordinal)));
    }

    /// <summary>Asks the contact points for a view until one names who leads. If nobody leads as far as that one
    /// knows, the others get a moment: it may be a stranger to them (R12).</summary>
    private async Task FindAsync(CancellationToken cancellation)
    {
        await Loop.YieldAsync().ConfigureAwait(false);
        for (var round = 0; !_found.Task.IsCompleted; round++)
        {
            if (Map.Table is not null && round > 1 && !AwaitsRedirect(round)) break;
            if (round > 2 && Array.TrueForAll(_contacts, LacksSpace))
                throw new SpaceException(SpaceError.NotFound, $"There is no key space \"{_options.Space}\".");
            foreach (var point in _candidates) _connections.Send(point, new ClusterViewRequest(0));
            await Loop.WaitAsync(_found.Task, TimeSpan.FromMilliseconds(Timing.ConnectRetry), cancellation)
                .ConfigureAwait(false);
        }

        Map.Choosing = false;
        // From now on nodes go by their configured addresses.
        ContactPoint[] configured = [.. Map.Table!.All.Select(n => n.Where)];
        Map.Reachability = new Reachability([.. _contacts.Except(configured)], _connections.Failure);
        _connections.Keep(configured);
    }

    // A spare responds at once, but the members that it names need time for a connection and a login.
    private bool AwaitsRedirect(int round) => Map.Table!.IsWaiting && _candidates.Length > _contacts.Length
        && round * Timing.ConnectRetry < Math.Min(Timing.Connect, _options.ConnectTimeout.TotalMilliseconds / 2);

    private bool LacksSpace(ContactPoint node) =>
        _connections.Failure(node)?.Contains(SpaceName.Unknown, StringComparison.Ordinal) == true;

    /// <summary>Called with one message at a time.</summary>
    private void Received(IClientMessage message, ContactPoint from)
    {
        var route = Map.Find(from);
        _core.Received(message, route);
        _events.Received(route, Map.Table);
        if (message is ClusterView view && Map.NoteCluster(from, view) is { } other)
            _options.Listener?.OtherClusterFound(other);
        if (message is ClusterView && Map.Table is { } table && EndsSearch(table)) _found.TrySetResult();
    }

    // A node that waits to be added knows no cluster, but another contact point may.
    private bool EndsSearch(RouteTable table) =>
        table.IsWaiting ? _candidates.Length == 1 : table is { Sequencer: not null } or { Nodes.Length: 1 };

    // The learners are asked too, because they may be the members by now.
    private void AskContacts()
    {
        var table = Map.Table!;
        var known = _candidates.Concat(table.All.Select(n => n.Where));
        foreach (var point in known.Except(table.Nodes.Select(n => n.Where)))
            _connections.Send(point, new ClusterViewRequest(0));
    }

    // Only new addresses are asked at once, because two nodes may redirect to each other.
    private void Redirected(ContactPoint[] nodes)
    {
        const int maxRemembered = 32;
        var known = _candidates;
        _candidates = [.. _contacts.Union(nodes).Union(known).Take(_contacts.Length + maxRemembered)];
        foreach (var point in _candidates.Except(known)) _connections.Send(point, new ClusterViewRequest(0));
    }

    private void Lost(ContactPoint node)
    {
        if (Map.Find(node) is not { } route) return;
        _core.Lost(route);
        if (!IsDisposed) _events.Lost(route, _connections.Failure(node));
    }

    private void ConnectionReplaced(ContactPoint node)
    {
        if (Map.Find(node) is { } route) _core.ConnectionReplaced(route);
    }

    private void StillComing(ContactPoint from)
    {
        if (Map.Find(from) is { } route) _core.StillComing(route);
    }

    private void Send(NodeRoute to, IClientMessage message)
    {
        _connections.Send(to.Where, message);
        _sweeps.Wake();
    }

    private bool IsIdle() => !IsDisposed && _poolQueue.IsIdle && _core.IsIdle;

    private bool Sweep()
    {
        if (IsDisposed) return false;
        try
        {
            _poolQueue.Sweep();
            _connections.Sweep(_clock(), node => Map.Choosing || Map.Find(node) is not null);
            _core.Sweep();
        }
#pragma warning disable CA1031 // An exception on the loop would end the application's process;
        // the calls tell it instead.
        catch (Exception e)
#pragma warning restore CA1031
        {
            _core.Close($"the client failed and must be recreated: {e.Message}");
        }

        return true;
    }
}
