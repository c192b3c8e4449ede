using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>Keeps this node in the pool of the <see cref="Anchor"/>. While it is there, it makes no lookups and no
/// probes. Used by one task.</summary>
/// <param name="context">The node's network context.</param>
/// <param name="contacts">Finds other nodes.</param>
/// <param name="logger">Where the pool's actor system logs.</param>
/// <param name="log">The node's log.</param>
internal sealed class PoolMembership(
    ListenerContext context, Contacts contacts, NodeLogger logger, Action<LoggedEvent> log) : IAsyncDisposable
{
    /// <summary>How long a node waits for gossip to bring the anchor before it leaves its pool for the anchor's.
    /// </summary>
    private static readonly TimeSpan MergeDelay = TimeSpan.FromSeconds(5);

    /// <summary>An incarnation that is not admitted in this time is replaced. The pool may have admitted and downed it
    /// without its knowledge, and then ignores it for good.</summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Searches that change nothing slow down to this.</summary>
    private static readonly TimeSpan MaxSearchInterval = TimeSpan.FromSeconds(5);

    private readonly Absences _missingAnchor = new();
    private volatile PoolSystem? _system;
    private NodeIdentity? _anchor;
    private Member? _joinedThrough;
    private TimeSpan _settledAt, _nextSearch, _admitBy;

    // A spare has no view, and its configured contacts may all be replaced while it waits.
    private List<ContactPoint> _lastPool = [];

    /// <summary>The current incarnation, if there is one.</summary>
    public PoolSystem? System => _system;

    /// <summary>Whether this node is a member of a pool. Thread-safe.</summary>
    public bool IsInPool => _system is { HasJoined: true, HasEnded: false };

    /// <summary>The cluster whose pool this node has joined; null if there is none. Thread-safe.</summary>
    public Guid? Cluster => IsInPool ? _anchor?.Cluster : null;

    /// <summary>Whether this node is the anchor, as far as it knows.</summary>
    public bool IsAnchor => IsInPool && _anchor?.Member == context.Settings.Self;

    /// <summary>Does what is due.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="view">The replica's view, with the sequencer that it knows now.</param>
    /// <param name="stop">Ends the wait for other nodes.</param>
    public async Task StepAsync(TimeSpan now, ClusterView view, CancellationToken stop)
    {
        var self = NodeIdentity.Of(context.Settings.Self, view);
        var isSpare = context.Settings.Pool.IsSpare && self.Standing == NodeStanding.Waiting;
        var belongs = self.IsInCluster || isSpare;
        if (_system is { } old
            && (!belongs || old.HasEnded || old.IsSpare != isSpare || !old.HasJoined && now >= _admitBy))
            await DisposeAsync().ConfigureAwait(false);
        if (!belongs) return;
        self = self with { IsInPool = IsInPool };
        if (self.IsInPool)
            _lastPool = [.. _system!.Members.Select(m => ContactPoint.TryParse(m.Address)).OfType<ContactPoint>()];
        if (KnownAnchor(self, view) is { } known)
        {
            (_anchor, _settledAt, _nextSearch) = (known, now, now);
            _missingAnchor.Observe(now, []);
        }
        else if (now >= _nextSearch)
        {
            _nextSearch = now + Times.Min((now - _settledAt) / 4, MaxSearchInterval);
            await SearchAsync(now, self, view, isSpare, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Ends the current incarnation. The next step starts another one.</summary>
    public async ValueTask DisposeAsync()
    {
        var system = _system;
        (_system, _anchor, _joinedThrough) = (null, null, null);
        if (system is not null) await system.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>The sequencer, if this node is in its pool.</summary>
    private NodeIdentity? KnownAnchor(NodeIdentity self, ClusterView view)
    {
        if (!self.IsInPool) return null;
        if (self.IsSequencer) return self;
        if (!self.IsInCluster)
            return _anchor is { IsSequencer: true } && _system!.Hears(_anchor.Member) ? _anchor : null;
        return view.Nodes.FirstOrDefault(node => node.Node == view.Sequencer) is { } sequencer
            && new Member(new(sequencer.Node), sequencer.Host, sequencer.Port) is var member && _system!.Hears(member)
            ? new NodeIdentity(member, view.Cluster, NodeStanding.Member, IsSequencer: true, IsInPool: true)
            : null;
    }

    private async Task SearchAsync(
        TimeSpan now, NodeIdentity self, ClusterView view, bool isSpare, CancellationToken stop)
    {
        var known = isSpare ? _lastPool : view.Nodes.Select(node => new ContactPoint(node.Host, node.Port));
        var found = await contacts.FindAsync(known, stop).ConfigureAwait(false);
        var anchor = _anchor = Anchor.Choose(self, found.Nodes, node => _system?.Hears(node.Member) == true);
        var isElsewhere = anchor is { IsInPool: true } && anchor != self && _system?.Hears(anchor.Member) != true;
        _missingAnchor.Observe(now, isElsewhere ? [anchor!.Member.Endpoint] : []);
        // Leaving it to the sequencer, if that one answers, keeps nodes that start together from founding a pool each.
        var founds = anchor == self && !self.IsInPool && view.Sequencer is not null
            && found.Nodes.All(node => node.Member.Node.Name != view.Sequencer);
        if (!founds && !isElsewhere) return;
        if (IsInPool ? !_missingAnchor.Lasts(anchor!.Member.Endpoint, MergeDelay) : _joinedThrough == anchor!.Member)
            return;

        // An incarnation asks one node only. If two pools admitted it, it would answer the heartbeats of both, and the
        // one that it is not in would never look for it.
        await DisposeAsync().ConfigureAwait(false);
        _system = await PoolSystem.StartAsync(context, logger, isSpare).ConfigureAwait(false);
        _system.Join(anchor.Member);
        (_anchor, _joinedThrough, _settledAt, _nextSearch) = (anchor, anchor.Member, now, now);
        _admitBy = now + JoinTimeout;
        log(new LoggedEvent(
            LogEvents.PoolJoined, founds ? "Founding a pool" : $"Joining the pool through {anchor.Member}"));
    }
}
