using System.IO.Hashing;
using System.Text;

namespace RecoverKV.Actors.Protocol;

// R12 Identity: messages of another store, for another node, or of a node with other settings are refused before any
// other rule sees them: they are no promise, no acknowledgement, no witness of a higher epoch. Both sides say so.
public sealed partial class ReplicaCore
{
    // A peer that is refused is told why at most so often, and the operator, who is reminded of it now and then.
    private static readonly TimeSpan SayAgain = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Remind = TimeSpan.FromMinutes(1);

    // For so long after the last message that was refused it is the answer to what is wrong here.
    private static readonly TimeSpan Lately = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Never = TimeSpan.MinValue / 2;

    private readonly ulong _settings;

    // Bounded by the configured nodes: all that have none of their names share one.
    private readonly Dictionary<NodeId, Stranger> _strangers = [];
    private readonly HashSet<NodeId> _heard = [];
    private Guid _senderCluster;

    // Whether this run has acknowledged a heartbeat, its own rounds included: then a majority has accepted a view.
    private bool _wasLed;

    // Why this replica takes no part in anything, by its own folder; null if it does.
    private string? _barred;

    /// <summary>A peer whose messages are refused.</summary>
    private sealed class Stranger
    {
        public Header Header { get; set; }
        public string? Text { get; set; }
        public TimeSpan HeardAt { get; set; }
        public TimeSpan SaidAt { get; set; } = Never;
        public TimeSpan ToldAt { get; set; } = Never;
    }

    /// <summary>The store that this replica belongs to; empty while it knows none.</summary>
    public Guid Cluster => _view.Cluster != Guid.Empty ? _view.Cluster : _options.Cluster;

    /// <summary>The same for clients, who keep to it: empty until a sequencer has led this store, as far as is known
    /// here. Of a first view that only some have accepted nothing may come, and the next election makes another
    /// id.</summary>
    public Guid FoundedCluster => _wasLed || _knownCommitted > Uid.Zero ? Cluster : Guid.Empty;

    /// <summary>What a message to this node goes with.</summary>
    public Header HeaderTo(NodeId to, PeerMessage? message = null) => new(
        _self, to, Cluster, _settings, message is null ? Header.OldestVersion : Header.VersionOf(message));

    /// <summary>What an operator should know of why this replica is not in service, or a peer of it; null if nothing.
    /// </summary>
    public string? Reason(TimeSpan now)
    {
        if (_barred is not null) return _barred;
        foreach (var stranger in _strangers.Values)
            if (stranger.Text is not null && now - stranger.HeardAt < Lately) return stranger.Text;
        if (Trouble(now) is { } trouble) return trouble;
        if (_transfer is { } transfer) return transfer.Progress(now);
        if (now < _transferNotBefore && LacksEntries)
            return "the state transfer from a peer could not be written to disk; retrying";
        if (_view.Epoch > Epoch.Zero) return FullAlready;
        var unheard = _options.Nodes.Where(n => n != _self.Node && !_heard.Contains(n)).ToArray();
        return unheard.Length == 0 ? null
            : $"the first start of a cluster needs all nodes; still waiting for {string.Join(", ", unheard)}";
    }

    internal static ulong Fingerprint(IReadOnlyList<Setting> settings) =>
        XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Concat(settings.Select(s => $"{s.Name}={s.Value}\n"))));

    // What the folder says must fit the configuration: the set of nodes is fixed when the first view is made.
    private void CheckOwnFolder()
    {
        if (_view.Epoch == Epoch.Zero) return;
        var made = _view.Members.Select(m => m.Node).ToArray();
        if (!made.ToHashSet().SetEquals(_options.Nodes))
        {
            _barred = $"the data of {_self.Node} belongs to {Store(Cluster)} with the nodes {string.Join(", ", made)}, "
                + $"but recoverkv.members lists {string.Join(", ", _options.Nodes)}. Membership is fixed when a "
                + "cluster is created. Correct recoverkv.members. To change the nodes, restore a backup into a new "
                + "cluster";
        }
        else if (_view.FrameSize > _options.FrameSize)
        {
            _barred = $"recoverkv.frame-size is {_options.FrameSize} bytes, but {Store(Cluster)} may hold writes that "
                + $"need {_view.FrameSize} bytes; the frame size can be raised but not lowered";
        }

        if (_barred is not null) Warn($"{_self} cannot join the cluster: {_barred}");
    }

    /// <returns>Whether the message is this replica's business.</returns>
    private bool Accepts(Header header, PeerMessage message)
    {
        var why = Refusal(header, message);
        if (why is null && message is not Hello && _barred is null)
        {
            if (_strangers.Count > 0) _strangers.Remove(header.From.Node);
            if (_view.Epoch == Epoch.Zero) _heard.Add(header.From.Node);
            _senderCluster = header.Cluster;
            return true;
        }

        if (message is Hello hello && header.IsReadable && header.To == _self.Node) why ??= Difference(header, hello);
        if (why is null && message is Hello) return false;
        TurnAway(header, why ?? _barred, answer: message is not Hello || why is not null);
        return false;
    }

    // Null where nothing is wrong; empty where a Hello must tell what it is.
    private string? Refusal(Header header, PeerMessage message)
    {
        if (!header.IsReadable)
        {
            return $"{header.From} uses peer protocol version {header.Version}, but this node supports "
                + $"{Header.OldestVersion} to {Header.NewestVersion}; upgrade the older node";
        }

        if (header.To != _self.Node)
        {
            return $"{header.From} sent a message for {header.To} to this node, {_self.Node}; check the addresses in "
                + "recoverkv.members on both nodes";
        }

        if (header.From.Node == _self.Node)
            return $"another node, {header.From}, has the same id as this one; check recoverkv.node";
        if (!_options.Nodes.Contains(header.From.Node)) return $"{header.From} is not in recoverkv.members";
        if (header.Cluster != Cluster && !IsOfThisStore(header, message) && !Mutated(Mutations.AnyClusterTrusted))
        {
            return $"{header.From} belongs to {Store(header.Cluster)}, but {_self} belongs to {Store(Cluster)}, so "
                + "they ignore each other; check the data directories and addresses of both nodes";
        }

        return header.Settings == _settings || message is Hello ? null : "";
    }

    // An incarnation is as much of its own as the id of a store: a member is known by it, whichever id it knows. So a
    // store of an older build, which has no id yet, gets one by its next view.
    private bool IsOfThisStore(Header header, PeerMessage message)
    {
        if (_view.HasMember(header.From)) return true;
        if (Cluster == Guid.Empty) return _view.Epoch == Epoch.Zero;
        return header.Cluster == Guid.Empty && ClaimsNothing(message);
    }

    // What a replica says that has no view yet: nothing of it counts before a view takes it in (R11).
    private static bool ClaimsNothing(PeerMessage message) => message switch
    {
        Canvass m => m.View == Epoch.Zero,
        Promise m => m.View.Epoch == Epoch.Zero,
        CanvassReply or Refuse or HeartbeatAck or Appended or ViewWanted or AcceptedView or Fetch or Synchronized
            or Leaving or Hello => true,
        _ => false,
    };

    private string? Difference(Header header, Hello hello)
    {
        foreach (var (name, value) in _options.Agreed)
        {
            var other = hello.Settings.FirstOrDefault(s => s.Name == name).Value;
            if (other != value)
                return $"{header.From} has {name} = {other ?? "(none)"}, but {_self} has {value}; this setting must be "
                    + "the same on all nodes";
        }

        return header.Settings == _settings ? null : $"the settings of {header.From} differ from those of {_self}";
    }

    private void TurnAway(Header header, string? why, bool answer)
    {
        var node = header.From.Node != _self.Node && _options.Nodes.Contains(header.From.Node)
            ? header.From.Node
            : NodeId.None;
        if (!_strangers.TryGetValue(node, out var stranger)) _strangers.Add(node, stranger = new Stranger());
        var text = why is { Length: > 0 } ? why : stranger.Header == header ? stranger.Text : null;
        var isNew = text != stranger.Text;
        (stranger.Header, stranger.Text, stranger.HeardAt) = (header, text, _now);
        if (text is not null && text != _barred && _now - stranger.SaidAt >= (isNew ? SayAgain : Remind))
        {
            stranger.SaidAt = _now;
            Warn(text);
        }

        // Only configured nodes are answered, at their configured addresses.
        if (!answer || node == NodeId.None || _now - stranger.ToldAt < SayAgain) return;
        stranger.ToldAt = _now;
        Send(node, new Hello([.. _options.Agreed]));
    }

    private static string Store(Guid cluster) =>
        cluster == Guid.Empty ? "a cluster without an id" : $"cluster {cluster.ToString("N")[..8]}";

    private void Warn(string text) => Effects.Add(new Effect.Warning(text));
}
