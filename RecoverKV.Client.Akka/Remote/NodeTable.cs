using Akka.Actor;

namespace RecoverKV.Client.Akka.Remote;

/// <summary>How useful a node is, from worst to best.</summary>
internal enum Standing
{
    /// <summary>It is not connected, is silent, or belongs to another cluster.</summary>
    Away,

    /// <summary>It replies, but may not reach a sequencer.</summary>
    Replies,
    Serves,
}

/// <summary>A node's store actor, as a <see cref="ClusterActor"/> knows it.</summary>
internal sealed class Node(ActorPath path, bool isGiven)
{
    internal ActorPath Path => path;

    /// <summary>Whether the application has named it. Otherwise another node has.</summary>
    internal bool IsGiven => isGiven;

    /// <summary>Takes its requests. Each connection has a new one, and null means that requests are lost.</summary>
    internal ICanTell? Store { get; set; }

    internal Standing Standing { get; set; }

    internal bool Leads { get; set; }

    internal bool LacksSpace { get; set; }

    /// <summary>The number of ticks since it last sent anything.</summary>
    internal int Silence { get; set; }

    /// <summary>Why it is away, if more is known than its silence.</summary>
    internal ConnectionFailed? Failure { get; set; }

    internal bool IsAt(Address address) => address.Port == path.Address.Port
        && string.Equals(address.Host, path.Address.Host, StringComparison.OrdinalIgnoreCase);
}

/// <summary>Which nodes there are, and which of them should take requests. Not thread-safe.</summary>
internal sealed class NodeTable(IEnumerable<ActorPath> given)
{
    /// <summary>Time is counted in ticks of the actor, so that a pause of the application is no node's silence.
    /// </summary>
    internal static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    private const int MinPatience = 4, MaxPatience = 32, ForgetAfter = 80, MaxNodes = 64, LargeBytes = 64 * 1024;

    private readonly List<Node> _nodes = [.. given.Select(path => new Node(path, isGiven: true))];
    private readonly int _first = Random.Shared.Next(1000);
    private List<Node> _best = [];
    private int _patience = MinPatience, _ticks, _slowAt;

    internal IReadOnlyList<Node> All => _nodes;

    /// <summary>The cluster whose nodes are used; empty until one has replied, or while the space is gone.</summary>
    internal Guid Cluster { get; private set; }

    /// <summary>Why no node serves; null if one does.</summary>
    internal string? Problem => _nodes.Exists(node => node.Standing == Standing.Serves) ? null
        : string.Join(' ', _nodes.Select(node => node.Failure?.Reason ?? $"{node.Path.Address.HostPort()} "
            + (node.Standing == Standing.Away ? "does not reply."
                : node.LacksSpace ? "has no such key space." : "has no sequencer.")));

    /// <summary>Whether no retry can help, because every node rejects the application or is rejected.</summary>
    internal bool IsRejected => _nodes.TrueForAll(node => node.Failure is { IsRejection: true });

    internal Node? Find(Address address) => _nodes.Find(node => node.IsAt(address));

    /// <summary>The node for a request; null if all are away. What needs the sequencer goes there, which saves a hop.
    /// Each application has its own node for the rest, and a request that finds nodes busy goes to the next
    /// ones.</summary>
    internal Node? Choose(bool needsSequencer, int refusals)
    {
        if (needsSequencer && refusals == 0
            && _nodes.Find(static node => node is { Standing: Standing.Serves, Leads: true }) is { } sequencer)
            return sequencer;
        return _best.Count == 0 ? null : _best[(_first + refusals) % _best.Count];
    }

    /// <summary>Takes note of changed standings, and returns the best one.</summary>
    internal Standing Rank()
    {
        var best = _nodes.Max(node => node.Standing);
        _best = best == Standing.Away ? [] : _nodes.FindAll(node => node.Standing == best);
        return best;
    }

    /// <summary>Counts a tick, and returns whether it is time to probe the nodes.</summary>
    /// <param name="bytesInFlight">The size of the requests that a node has not answered.</param>
    internal bool Advance(Func<Node, long> bytesInFlight)
    {
        if (++_ticks - _slowAt > ForgetAfter) _patience = MinPatience;
        foreach (var node in _nodes)
        {
            if (++node.Silence <= _patience || node.Standing == Standing.Away) continue;
            node.Standing = Standing.Away;
            // On a slow link, large requests would delay the probes of every node in turn.
            if (bytesInFlight(node) > LargeBytes) (_patience, _slowAt) = (Math.Min(2 * _patience, MaxPatience), _ticks);
        }

        return _ticks % 2 == 0 || Problem is not null;
    }

    /// <summary>Notes the reply to a probe, and learns of the nodes that it names.</summary>
    internal void Probed(Node node, StoreReply reply)
    {
        // A node of 0.7.0 refuses a probe for good. One that is new may not have heard of the key space yet.
        node.LacksSpace = reply is StoreFailure { IsTransient: true };
        if (2 * _nodes.Count(other => other is { LacksSpace: true, Store: not null }) > _nodes.Count) Cluster = default;
        var state = reply as NodeState ?? new(Cluster, !node.LacksSpace, false, []);

        // A learned address may lead to another cluster here, so only a given one can show a restore.
        var isAlone = state.Serves && !_nodes.Exists(other => other != node && other.Standing == Standing.Serves);
        if (state.Cluster != Cluster && state.Cluster != Guid.Empty && node.IsGiven
            && (Cluster == Guid.Empty || isAlone))
        {
            if (Cluster != Guid.Empty) _nodes.ForEach(other => other.Standing = Standing.Away);
            Cluster = state.Cluster;
        }

        (node.Leads, node.Failure) = (state.Leads, null);
        node.Standing = state.Cluster != Cluster ? Standing.Away : state.Serves ? Standing.Serves : Standing.Replies;
        if (node.Standing != Standing.Serves) return;
        var named = state.Nodes.Select(text => ActorPath.TryParseAddress(text, out var address) ? address : null)
            .OfType<Address>().Where(address => address.Protocol == node.Path.Address.Protocol).ToList();
        _nodes.RemoveAll(known => known is { IsGiven: false, Store: null } && !named.Exists(known.IsAt));
        foreach (var address in named.Where(address => _nodes.Count < MaxNodes && Find(address) is null))
            _nodes.Add(new Node(new RootActorPath(address) / node.Path.Elements, isGiven: false));
    }
}
