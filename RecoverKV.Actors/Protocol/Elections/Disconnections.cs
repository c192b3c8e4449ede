using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol.Elections;

/// <summary>R1, R8: the nodes whose connections have ended. That hints at a dead process, but a proxy may be the cause
/// too. If the process still answers a ping, such hints are ignored for a while. Not thread-safe.</summary>
internal sealed class Disconnections(ProtocolContext context, ReplicaLog log)
{
    private readonly Dictionary<NodeId, (TimeSpan At, Epoch View)> _gone = [];
    private readonly Dictionary<NodeId, TimeSpan> _unverified = [];
    private TimeSpan _pingedAt = Times.Never;
    private TimeSpan _ignoredUntil = Times.Never;

    // Long enough that recurring resets cause no stream of view changes.
    private TimeSpan IgnoredFor => 60 * context.Options.Window;

    /// <summary>Whether the node has been neither heard nor admitted to a view since the hint.</summary>
    public bool IsGone(NodeId node) =>
        _gone.TryGetValue(node, out var hint) && (hint.View == log.View.Epoch || !log.View.InSync.Contains(node));

    /// <summary>Takes a hint, and returns whether to act on it.</summary>
    public bool TryAdd(NodeId node)
    {
        if (node == context.Self.Node || !context.Nodes.Contains(node)) return false;
        if (log.Promised.Candidate == node || log.Promised.Candidate == context.Self.Node)
        {
            (_unverified[node], _pingedAt) = (context.Now, Times.Never);
            Tick();
        }

        if (context.Now < _ignoredUntil) return false;
        _gone[node] = (context.Now, log.View.Epoch);
        return true;
    }

    /// <summary>A message has arrived. The last ones of a dead process may come just after the hint.</summary>
    public void Heard(NodeId node, PeerMessage message)
    {
        if (_gone.TryGetValue(node, out var hint) && context.Now - hint.At > context.Options.HeartbeatInterval)
            _gone.Remove(node);
        if (message is not ProbeReply { Number: 0 } reply || !_unverified.TryGetValue(node, out var at)) return;
        if (reply.Clock < at || !_unverified.Remove(node) || reply.Uptime <= context.Now - at) return;
        if (context.Now >= _ignoredUntil)
        {
            context.Log(
                LogEvents.DisconnectionsIgnored,
                $"{context.Self} lost its connections to {node}, which kept running; only silence counts as a failure "
                + $"for the next {IgnoredFor.TotalSeconds:0} s");
        }

        _ignoredUntil = context.Now + IgnoredFor;
        _gone.Remove(node);
    }

    public void Tick()
    {
        if (_unverified.Count == 0 || context.Now - _pingedAt < context.Timing.ResendInterval) return;
        _pingedAt = context.Now;
        foreach (var (node, at) in _unverified)
        {
            if (context.Now - at > 2 * log.Patience) _unverified.Remove(node);
            else context.Send(node, new Probe(Epoch.Zero, 0) { Clock = context.Now });
        }
    }
}
