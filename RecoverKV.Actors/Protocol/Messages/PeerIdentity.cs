using System.IO.Hashing;
using System.Text;
using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol;

/// <summary>R12: rejects messages of another cluster, for another node, or from a node with other settings, before any
/// rule sees them. Both sides report the reason. Not thread-safe.</summary>
internal sealed class PeerIdentity(ProtocolContext context, ServiceState service, ReplicaLog log)
{
    // The shortest interval between two replies to a rejected peer, and between two different warnings about it.
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    // For how long after a rejected message its reason appears in the status.
    private static readonly TimeSpan ShownFor = TimeSpan.FromSeconds(3);

    private readonly ProtocolOptions _options = context.Options;
    private readonly MemberId _self = context.Self;
    private readonly ulong _configured = Fingerprint(context.Options.Agreed);
    private readonly ulong _recorded = Fingerprint(context.Options.AgreedWithRoster);

    // A node of this cluster has shown that it has a roster, which this replica's view may lack.
    private bool _hasSeenRoster;

    // Bounded by the nodes of the cluster, because all other senders share one entry.
    private readonly Dictionary<NodeId, RejectedPeer> _rejected = [];
    private readonly HashSet<NodeId> _sentMalformed = [];
    private readonly HashSet<NodeId> _heardBeforeFirstView = [];

    private sealed class RejectedPeer
    {
        public Header Header { get; set; }
        public string? Reason { get; set; }
        public TimeSpan HeardAt { get; set; }
        public TimeSpan WarnedAt { get; set; } = Times.Never;
        public TimeSpan RepliedAt { get; set; } = Times.Never;
    }

    /// <summary>The other nodes that have not been heard from, while there is no view.</summary>
    public NodeId[] Unheard =>
        [.. _options.Nodes.Where(node => node != _self.Node && !_heardBeforeFirstView.Contains(node))];

    /// <summary>Whether this replica has a roster, or has heard from a node with one.</summary>
    public bool KnowsOfRoster => log.View.Roster is not null || _hasSeenRoster;

    // R15: with a roster, the members and the limits in the configuration no longer matter.
    private bool UsesRoster => KnowsOfRoster || _options.IsJoining;

    private IReadOnlyList<Setting> Agreed => UsesRoster ? _options.AgreedWithRoster : _options.Agreed;

    /// <summary>The fingerprint of the settings that must be equal on all nodes.</summary>
    public static ulong Fingerprint(IReadOnlyList<Setting> settings) =>
        XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Concat(settings.Select(s => $"{s.Name}={s.Value}\n"))));

    /// <summary>Names a cluster, for a message.</summary>
    public static string Describe(Guid cluster) =>
        cluster == Guid.Empty ? "a cluster without an id" : $"cluster {cluster.ToString("N")[..8]}";

    /// <summary>The header of a message to a node.</summary>
    public Header HeaderTo(NodeId to) => new(
        _self, to, log.Cluster, UsesRoster ? _recorded : _configured,
        KnowsOfRoster ? Header.MembershipVersion : Header.OldestVersion);

    /// <summary>Why a peer was recently rejected; null if none was.</summary>
    public string? RecentRejection(TimeSpan now) =>
        _rejected.Values.FirstOrDefault(peer => peer.Reason is not null && now - peer.HeardAt < ShownFor)?.Reason;

    /// <summary>Takes the replica out of the protocol if its data directory does not fit the configuration.</summary>
    public void CheckOwnData()
    {
        // R11: the lost events may have held the view that fits, and the replica needs its peers to start over.
        if (!log.HasView || service.DataLoss is not null) return;
        service.Mismatch = context.Founding?.Superseded ?? DataMismatch.Find(log.View, Describe(log.Cluster), _options);
        if (service.Mismatch is not null)
            context.Log(LogEvents.ClusterMismatch, $"{_self} cannot join the cluster: {service.Mismatch}");
    }

    /// <summary>Whether a message is meant for this replica and is well formed.</summary>
    public bool Accepts(Header header, PeerMessage message)
    {
        var reason = ReasonToReject(header, message);
        _hasSeenRoster |= reason is null && HasRoster(header);
        if (message is Hello hello)
        {
            if (header.IsReadable && header.To == _self.Node) reason ??= Difference(header, hello);
            if (reason is not null) Reject(header, reason);
            return false;
        }

        if ((reason ?? service.Mismatch) is { } rejection)
        {
            Reject(header, rejection);
            return false;
        }

        if (_rejected.Count > 0) _rejected.Remove(header.From.Node);
        if (!log.HasView) _heardBeforeFirstView.Add(header.From.Node);
        return IsWellFormed(header.From, message);
    }

    /// <summary>Whether a node of another cluster has addressed this one by its roster.</summary>
    public bool IsListedByOtherCluster(Header header) =>
        header.IsReadable && header.To == _self.Node && header.Cluster != log.Cluster && HasRoster(header);

    private bool IsWellFormed(MemberId from, PeerMessage message)
    {
        var highest = Uid.Max(Uid.Max(log.Entries.Held.Highest, log.Committed), log.View.FirstUid);
        if (new MessageValidator(log.Promised.Epoch, highest).Check(message)) return true;
        if (_sentMalformed.Add(from.Node))
            context.Log(
                LogEvents.MalformedPeerMessage, $"{_self} rejected a malformed {message.GetType().Name} from {from}");
        return false;
    }

    // Null if nothing is wrong. Empty if the settings differ, and the peer's Hello has to say how.
    private string? ReasonToReject(Header header, PeerMessage message)
    {
        if (!header.IsReadable)
        {
            return $"{header.From} uses peer protocol version {header.Version}, but this node supports "
                + $"{Header.OldestVersion} to {Header.NewestVersion}; upgrade the older node";
        }

        if (header.To != _self.Node)
        {
            return $"{header.From} sent a message for {header.To} to this node, {_self.Node}; check the addresses in "
                + (UsesRoster ? "`recoverkv member list`" : "recoverkv.members on both nodes");
        }

        if (header.From.Node == _self.Node)
            return $"another node, {header.From}, has the same id as this one; check recoverkv.node";
        // R15: a node that this replica does not know may have been added since its view, or removed before it.
        var mayBeUnknown = HasRoster(header) || (UsesRoster && header.Cluster != Guid.Empty);
        if (!mayBeUnknown && !context.Nodes.Contains(header.From.Node))
            return $"{header.From} is not {(UsesRoster ? "a node of this cluster" : "in recoverkv.members")}";
        if (header.Cluster != log.Cluster && !BelongsToCluster(header, message))
        {
            return $"{header.From} belongs to {Describe(header.Cluster)}, but {_self} belongs to "
                + $"{Describe(log.Cluster)}, so they ignore each other; check the data directories and addresses of "
                + "both nodes";
        }

        return HasSameSettings(header) || message is Hello ? null : "";
    }

    private bool HasRoster(Header header) =>
        header.Settings == _recorded && header.Version >= Header.MembershipVersion && header.Cluster != Guid.Empty;

    // A node that joins cannot work with a view that has no roster, because it knows no addresses.
    private bool HasSameSettings(Header header) =>
        header.Settings == _recorded || (header.Settings == _configured && !_options.IsJoining);

    // An incarnation is as unique as a cluster id, so a member is recognized whatever id it sends. A cluster that was
    // created without an id gets one with its next view.
    private bool BelongsToCluster(Header header, PeerMessage message)
    {
        if (log.View.HasMember(header.From)) return true;
        if (log.Cluster == Guid.Empty) return !log.HasView;
        return header.Cluster == Guid.Empty && ClaimsNothing(message);
    }

    // The messages of a replica that has no view yet. None of them counts until a view admits it (R11).
    private static bool ClaimsNothing(PeerMessage message) => message switch
    {
        Canvass m => m.View == Epoch.Zero,
        Promise m => m.View.Epoch == Epoch.Zero,
        CanvassReply or Refuse or HeartbeatAck or Appended or ViewWanted or AcceptedView or Fetch or Synchronized
            or Leaving or Hello or ConfirmReply => true,
        _ => false,
    };

    private string? Difference(Header header, Hello hello)
    {
        if (HasSameSettings(header)) return null;
        // If only one side has a roster, the settings that both list are compared.
        var marker = _options.AgreedWithRoster[0];
        var isPartial = UsesRoster || hello.Settings.Contains(marker);
        foreach (var (name, value) in Agreed)
        {
            var other = hello.Settings.FirstOrDefault(setting => setting.Name == name).Value;
            if (other is null && isPartial) continue;
            if (other != value)
            {
                return $"{header.From} has {name} = {other ?? "(none)"}, but {_self} has {value}; this setting must be "
                    + "the same on all nodes";
            }
        }

        return isPartial ? null : $"the settings of {header.From} differ from those of {_self}";
    }

    private void Reject(Header header, string reason)
    {
        var now = context.Now;
        var isKnown = header.From.Node != _self.Node && context.Nodes.Contains(header.From.Node);
        var node = isKnown ? header.From.Node : NodeId.None;
        if (!_rejected.TryGetValue(node, out var peer)) _rejected.Add(node, peer = new RejectedPeer());
        var text = reason.Length > 0 ? reason : peer.Header == header ? peer.Reason : null;
        var interval = text != peer.Reason ? MinInterval : ReminderInterval;
        (peer.Header, peer.Reason, peer.HeardAt) = (header, text, now);
        if (text is not null && text != service.Mismatch && now - peer.WarnedAt >= interval)
        {
            peer.WarnedAt = now;
            context.Log(LogEvents.PeerMismatch, text);
        }

        // Only nodes of the cluster get a reply. With a roster, this replica may not know all of them, so a node whose
        // settings differ gets one in any case.
        if (!(isKnown || (UsesRoster && reason.Length == 0)) || now - peer.RepliedAt < MinInterval) return;
        peer.RepliedAt = now;
        context.Send(header.From.Node, new Hello([.. Agreed]));
    }
}
