using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>
/// Which node leads, which answer reads, and which are silent: kept from the views that nodes send, and asked for when
/// a call needs a better one. Thread-safe.
/// </summary>
internal sealed class ClusterMap
{
    private readonly Lock _gate = new();
    private readonly Action<NodeRoute, IClientMessage> _send;
    private readonly Func<long> _clock;
    private readonly Random _random;
    private volatile RouteTable? _table;
    private volatile bool _wanted;
    private volatile string? _replaced;
    private volatile OtherCluster? _other;
    private long _nextPoll;
    private long _soughtIn;

    // When to ask the contact points; 0 once a node has named a sequencer that responds.
    private long _askContactsAt;
    private int _turn;

    internal ClusterMap(Action<NodeRoute, IClientMessage> send, Func<long> clock, Random random)
    {
        _send = send;
        _clock = clock;
        _random = random;
    }

    /// <summary>The newest table; null until the first view.</summary>
    internal RouteTable? Table => _table;

    /// <summary>Called after a new table; not under a lock.</summary>
    internal Action<RouteTable> Changed { get; set; } = static _ => { };

    /// <summary>Called after a new table for each node that is no longer sent calls; not under a lock.</summary>
    internal Action<NodeRoute> Removed { get; set; } = static _ => { };

    /// <summary>Asks the contact points for their views, because all known members may have been replaced.</summary>
    internal Action AskContacts { get; set; } = static () => { };

    /// <summary>Called when a call needs a newer view. The caller may hold a lock.</summary>
    internal Action NeedsSweep { get; set; } = static () => { };

    /// <summary>Whether the sequencer is known and every node responds, so that a new call is sent at once. A spare may
    /// wait for months, so its clients are idle too.</summary>
    internal bool IsIdle =>
        !_wanted && _table is { } table && (table.Sequencer is not null || table.IsWaiting)
        && !Array.Exists(table.Called, node => node.IsProbed);

    /// <summary>R12: says that most nodes are of another store than this client found, so that no call of it can be
    /// done any more; null: they are not, as far as is known.</summary>
    internal string? Replaced => _replaced;

    /// <summary>Why nodes cannot be reached; set when the client looks for the cluster.</summary>
    internal Reachability Reachability { get; set; } = Reachability.Unknown;

    /// <summary>Appends to the reason for a timeout the nodes that the client cannot connect to, and why.</summary>
    internal string Explain(string reason) => _table is { IsWaiting: true, Nodes: [{ IsThere: true } node] }
        ? $"{reason} Node {node.Node} has not joined a cluster yet."
        : Reachability.Explain(reason, _table?.Nodes ?? [])
            + (_other is { } other && _table?.Sequencer is not { IsThere: true } ? $" {other.Text}" : "");

    /// <summary>Notes the cluster that has responded at a member's address or a contact point. A few such addresses do
    /// not prove that this client's cluster is gone: it may only be cut off.</summary>
    /// <returns>What to tell the operator, if it is another cluster that was not seen before; otherwise null.</returns>
    internal string? NoteCluster(ContactPoint at, ClusterView view)
    {
        if (Choosing || _table?.View is not { } own || view.Cluster == Guid.Empty) return null;
        if (!IsOther(view, own))
        {
            if (_other?.At == at) _other = null;
            return null;
        }

        if (_other?.Cluster == view.Cluster) return null;
        var text = $"The node at {at} belongs to a different cluster (was {own.Cluster}, now {view.Cluster}). If that "
            + "cluster was restored or rescued at new addresses, restart the application.";
        _other = new OtherCluster(at, view.Cluster, text);
        return _replaced is null ? text : null;
    }

    /// <summary>Why a node refused the client's credentials; null if none did.</summary>
    internal Func<string?> LoginFailure { get; set; } = static () => null;

    /// <summary>The exception for a refusal. A failed login explains it better than the node's text, which only says
    /// that the connection has no user.</summary>
    internal NotDoneException Refusal(AccessError error, string outcome, string? text) =>
        Refusals.ExceptionOf(error, outcome, Refusals.NeedsLogin(error) ? LoginFailure() ?? text : text);

    /// <summary>The nodes that get the reads first; null for none. Set before the first view.</summary>
    internal ReadPreference? Preference { get; set; }

    /// <summary>Whether the client is still looking for the cluster: of two stores it then takes the one that is
    /// led.</summary>
    internal bool Choosing { get; set; }

    /// <summary>
    /// Takes a view unless a newer one is known, or it is of another store: the first one that is known stays (R12), as
    /// epochs, sessions and values of another one mean nothing here. Of one epoch the later answer counts, but only the
    /// sequencer itself can take away that it leads: others may merely have not heard from it.
    /// </summary>
    internal void Offer(ClusterView? view, NodeRoute? from)
    {
        if (view is null || !RouteTable.IsUsable(view)) return;
        RouteTable table;
        NodeRoute[] removed;
        var namesSequencer = view.Sequencer is not null;
        lock (_gate)
        {
            var known = _table;
            if (known is not null && Choosing && IsOther(view, known.View) && known.Sequencer is null) known = null;
            if (known is not null)
            {
                if (!Belongs(view, known, from) || view.Epoch < known.View.Epoch) return;
                if (view.Cluster == Guid.Empty) view = view with { Cluster = known.View.Cluster };
                var doubted = view.Epoch == known.View.Epoch && view.Sequencer is null;
                if (doubted && known.Sequencer is { } leads && leads != from)
                    view = view with { Sequencer = leads.Node };
            }

            _table = table = new RouteTable(
                view, [.. view.Nodes.Select(n => Route(n, known))], [.. view.Learners.Select(n => Route(n, known))],
                Preference);
            // What still waits for a node that is gone must look for another.
            removed = [.. known?.Called.Except(table.Called) ?? []];
            foreach (var gone in removed) gone.Suspect();
            if (namesSequencer && table.Sequencer is { IsThere: true }) Volatile.Write(ref _askContactsAt, 0);
            foreach (var node in known?.Called ?? [])
            {
                if (known!.RoleOf(node) != table.RoleOf(node)) node.ViewChanged(_clock());
            }

            _replaced = Replacement(table);
        }

        Changed(table);
        foreach (var gone in removed) Removed(gone);
    }

    /// <summary>The node at this address, if views name it.</summary>
    internal NodeRoute? Find(ContactPoint where) =>
        _table is { } table ? Array.Find(table.All, n => n.Where == where) : null;

    /// <summary>The node with this id, if views name it.</summary>
    internal NodeRoute? Find(string node) => _table is { } table ? Array.Find(table.All, n => n.Node == node) : null;

    /// <summary>The node with this id.</summary>
    /// <exception cref="InvalidRequestException">There is none.</exception>
    internal NodeRoute Named(string node) => Find(node) ?? throw new InvalidRequestException(
        $"Unknown node '{node}'; the nodes are {string.Join(", ", _table?.All.Select(n => n.Node) ?? [])}.");

    /// <summary>The member or observer with this id.</summary>
    /// <exception cref="InvalidRequestException">There is none.</exception>
    internal NodeRoute NamedReader(string node) =>
        Named(node) is var route && _table!.View.MembersAndObservers.Any(n => n.Node == node)
            ? route
            : throw new InvalidRequestException($"Node '{node}' is a learner; it serves reads once it has caught up.");

    /// <summary>Asks for a view soon. Callers repeat this for as long as what they know does not serve them.</summary>
    internal void WantView()
    {
        _wanted = true;
        NeedsSweep();
    }

    /// <summary>Asks the other members at once if this node was the sequencer, because a node announces the next view
    /// only to the clients that it has heard lately. It does so once in an epoch.</summary>
    internal void SeekSuccessorOf(NodeRoute? lost)
    {
        if (_table is not { } table || (table.Sequencer ?? lost) != lost) return;
        if (Interlocked.Exchange(ref _soughtIn, table.View.Epoch) == table.View.Epoch) return;
        foreach (var node in table.Nodes)
            if (node != lost) Ask(node, _clock());
    }

    /// <summary>Ends the pauses of <see cref="Attempts"/>.</summary>
    internal event Action? Resumed;

    internal void Resume() => Resumed?.Invoke();

    /// <summary>Which node to read from, of those that answer: one that has few reads of this client, as one message
    /// for many costs all processes less, unless enough are <paramref name="waiting"/> for a message to another; else
    /// the one that has the fewest, in turn. Not <paramref name="last"/> if there is another.</summary>
    internal NodeRoute PickReader(ReadConsistency consistency, NodeRoute? last = null, int waiting = 0)
    {
        var table = _table ?? throw new InvalidOperationException("The client has no cluster view yet.");
        var now = _clock();
        var nodes = table.Readers(consistency, now, last);
        var turn = Interlocked.Increment(ref _turn) & int.MaxValue;
        NodeRoute? begun = null, best = null, heard = null, other = null;
        int most = 0, fewest = int.MaxValue;
        for (var i = 0; i < nodes.Length; i++)
        {
            var node = nodes[(turn + i) % nodes.Length];
            if (node == last) continue;
            other ??= node;
            if (node.IsThere) heard ??= node;
            if (!node.AnswersReads(now)) continue;
            var lane = node.Lane(consistency);
            if (!lane.Window.HasRoom) continue;
            var inFlight = lane.InFlightBatches;
            var calls = inFlight.Calls;
            if (calls < fewest) (best, fewest) = (node, calls);
            if (calls > most && calls < Timing.MessageFew
                && (waiting < Timing.MessageFew || inFlight.MayDepart(waiting)))
                (begun, most) = (node, calls);
        }

        if ((begun ?? best) is { } answers) return answers;
        return last is not null && last.AnswersReads(now) ? last : heard ?? other ?? nodes[turn % nodes.Length];
    }

    /// <summary>Asks for views that are wanted, and whether silent nodes are back.</summary>
    internal void Sweep(long now)
    {
        if (_table is not { } table) return;
        foreach (var node in table.Called)
        {
            if (!node.IsProbed || now < node.NextProbe) continue;
            node.NextProbe = now + Timing.Probe;
            Ask(node, now);
        }

        if (Volatile.Read(ref _askContactsAt) is > 0 and var due && now >= due)
        {
            Volatile.Write(ref _askContactsAt, now + Timing.Connect);
            AskContacts();
        }

        if (now < _nextPoll) return;
        if (!_wanted && now < _nextPoll + Timing.IdlePoll) return;
        _nextPoll = now + Timing.Poll + _random.Next(Timing.Poll + 1);
        Interlocked.CompareExchange(ref _askContactsAt, now + Timing.ContactFallback, 0);
        // Two of them: one may be dead, or on the wrong side of a partition.
        var nodes = table.Nodes;
        var first = _random.Next(nodes.Length);
        Ask(nodes[first], now);
        if (_wanted && nodes.Length > 1) Ask(nodes[(first + 1 + _random.Next(nodes.Length - 1)) % nodes.Length], now);
        _wanted = false;
    }

    // The answer bears the id, so that one knows when it was asked.
    private void Ask(NodeRoute node, long now) => _send(node, new ClusterViewRequest(now));

    /// <summary>Whether a view is of this client's store; marks its sender if not. Under the lock.</summary>
    private bool Belongs(ClusterView view, RouteTable known, NodeRoute? from)
    {
        var isOther = IsOther(view, known.View);
        if (from is not null && view.Cluster != Guid.Empty)
        {
            (from.Store, from.IsStranger) = (view.Cluster, isOther);
            _replaced = Replacement(known);
        }

        return !isOther;
    }

    /// <summary>Once a store has an id, all its later views have it.</summary>
    private static bool IsOther(ClusterView view, ClusterView known) =>
        view.Cluster != Guid.Empty
        && (known.Cluster != Guid.Empty ? view.Cluster != known.Cluster : view.Epoch < known.Epoch);

    private static string? Replacement(RouteTable table)
    {
        var strangers = Array.FindAll(table.Nodes, n => n.IsStranger);
        if (2 * strangers.Length <= table.Nodes.Length) return null;
        var before = table.View.Cluster == Guid.Empty ? "a cluster without an id" : table.View.Cluster.ToString();
        var where = string.Join(", ", strangers.Select(n => $"{n.Host}:{n.Port}"));
        return $"the nodes at {where} now belong to a different cluster "
            + $"(was {before}, now {strangers[0].Store}); restart the application, or connect again with a new client.";
    }

    private static NodeRoute Route(NodeAddress address, RouteTable? known)
    {
        var route = known is null ? null : Array.Find(known.All, n => n.Node == address.Node);
        if (route is null || route.Host != address.Host || route.Port != address.Port)
            route = new NodeRoute(address.Node, address.Host, address.Port);
        // Zones come from the pool, so a node that has just started does not give them.
        if (address.Zone.Length > 0) route.Zone = address.Zone;
        return route;
    }

    private sealed record OtherCluster(ContactPoint At, Guid Cluster, string Text);
}
