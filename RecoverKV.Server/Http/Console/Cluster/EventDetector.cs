using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>How the page colours an event.</summary>
internal enum Tone
{
    Info,
    Good,
    Warning,
    Bad,
}

/// <summary>A line in the page's list of recent events.</summary>
internal sealed record ClusterEvent(double Time, Tone Tone, string Text, string? Detail = null);

/// <summary>Describes how each sample of the cluster differs from the one before.</summary>
internal sealed class EventDetector
{
    private readonly Dictionary<string, (NodeStatus Status, NodeState State)> _before = [];
    private readonly HashSet<string> _seenRunning = [];
    private readonly MembershipEvents _membership = new();
    private NodeStatus? _sequencer;

    /// <summary>The events that led to this sample.</summary>
    public List<ClusterEvent> Detect(double time, StatusOverview overview)
    {
        var nodes = overview.Nodes;
        // Nodes that changed in the same way share an event.
        var events = nodes
            .Select(node => (node.Node, Status: node, State: overview.StateOf(node)))
            .GroupBy(
                n => (Text: Describe(n.Status, n.State), Tone: ToneOf(n.Status, n.State),
                    Reason: NodeView.ReasonOf(n.Status, overview)),
                n => n.Node)
            .Where(same => same.Key.Text is not null)
            .Select(same =>
                new ClusterEvent(time, same.Key.Tone, $"{string.Join(", ", same)} {same.Key.Text}", same.Key.Reason))
            .ToList();
        events.InsertRange(0, _membership.Detect(time, overview));
        _before.Clear();
        _seenRunning.IntersectWith(nodes.Select(node => node.Node));
        foreach (var node in nodes)
        {
            _before[node.Node] = (node, overview.StateOf(node));
            if (node.Mode != NodeMode.Dead) _seenRunning.Add(node.Node);
        }

        // A sequencer that is cut off may not know yet that it has been replaced.
        var sequencer = nodes.Where(node => node.IsSequencer).MaxBy(node => node.Epoch);
        if (DescribeView(sequencer) is { } view)
            events.Add(new ClusterEvent(time, sequencer is null ? Tone.Bad : Tone.Info, view));
        _sequencer = sequencer;
        return events;
    }

    private string? Describe(NodeStatus now, NodeState state)
    {
        var ((before, stateBefore), mode) = (_before.GetValueOrDefault(now.Node), StatusText.Name(state));
        if (now.Mode == NodeMode.Dead) return before is { Mode: not NodeMode.Dead } ? "left" : null;
        if (before is null || !_seenRunning.Contains(now.Node)) return $"appeared as {mode}";
        if (before.Mode == NodeMode.Dead) return $"returned as {mode}";
        if (before.ProcessId != now.ProcessId) return $"restarted as {mode}";
        if (now.IsSettled && now.Outside != before.Outside && StatusText.Serving(now) is { } serving)
            return $"is {serving}";
        if (stateBefore != state) return $"became {mode}";
        var isNewReason = now.Reason is not null && WithoutDigits(now.Reason) != WithoutDigits(before.Reason);
        return isNewReason ? "reported" : null;
    }

    private string? DescribeView(NodeStatus? sequencer) =>
        sequencer is null ? _sequencer is null ? null : "The cluster has no sequencer"
        : sequencer.Node != _sequencer?.Node ? $"{sequencer.Node} is the sequencer in epoch {sequencer.Epoch}"
        : sequencer.Epoch != _sequencer.Epoch ? $"Epoch {sequencer.Epoch} began"
        : null;

    // The colours of the page's badges, unless a node that serves reports a problem.
    private static Tone ToneOf(NodeStatus node, NodeState state) => state switch
    {
        NodeState.Dead => Tone.Bad,
        NodeState.Alive or NodeState.Serving => node.Reason is null ? Tone.Good : Tone.Warning,
        NodeState.Zombie => Tone.Warning,
        _ => Tone.Info,
    };

    // A reason that reports progress is one event, not one for each sample.
    private static string WithoutDigits(string? reason) =>
        string.Concat((reason ?? "").Where(c => !char.IsAsciiDigit(c) && c is not ('.' or ',')));
}
