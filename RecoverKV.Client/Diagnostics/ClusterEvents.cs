using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Diagnostics;

/// <summary>Reduces a client's messages and connection failures to changes, and reports those. Thread-safe.</summary>
internal sealed class ClusterEvents(ClientTelemetry telemetry, IClusterListener? listener)
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _lost = [];
    private volatile bool _anyLost;
    private volatile NodeRoute? _sequencer;

    /// <summary>A message came from a node, and <paramref name="table"/> is the view after it.</summary>
    internal void Received(NodeRoute? from, RouteTable? table)
    {
        if (_anyLost && from is { IsStranger: false }) Restored(from);
        if (table?.Sequencer is { } sequencer && sequencer != _sequencer) Changed(sequencer, table.View.Epoch);
    }

    /// <summary>A connection broke, or could not be made because of <paramref name="failure"/>.</summary>
    internal void Lost(NodeRoute node, string? failure)
    {
        lock (_gate)
        {
            if (!_lost.Add(node.Node)) return;
            _anyLost = true;
            telemetry.ConnectionLost(node.Node);
            listener?.ConnectionLost(node.Node, node.Where.ToString(), failure ?? "the connection was closed");
        }
    }

    private void Restored(NodeRoute node)
    {
        lock (_gate)
        {
            if (!_lost.Remove(node.Node)) return;
            _anyLost = _lost.Count > 0;
            listener?.ConnectionRestored(node.Node, node.Where.ToString());
        }
    }

    private void Changed(NodeRoute sequencer, long epoch)
    {
        lock (_gate)
        {
            var previous = _sequencer?.Node;
            _sequencer = sequencer;
            if (previous == sequencer.Node) return;
            if (previous is not null) telemetry.SequencerChanged();
            listener?.SequencerChanged(previous, sequencer.Node, epoch);
        }
    }
}
