using RecoverKV.Actors.State;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Specs.State;

/// <summary>R10: takes a state through a checkpoint in memory. The captured keys must ascend.</summary>
internal static class MemoryCheckpoint
{
    /// <summary>Restores all parts of a capture into an empty state.</summary>
    public static KeyValueState Restore(StateCapture capture, KeyValueState empty)
    {
        var parts = new List<StatePart>();
        while (capture.Next(3, 1000) is { } part) parts.Add(part);
        return Restore(capture, parts, empty);
    }

    public static KeyValueState Restore(StateCapture capture, List<StatePart> parts, KeyValueState empty)
    {
        var records = new StateRecords();
        parts.ForEach(records.TakeCaptured);
        records.RestoreTo(empty, capture.Totals);
        empty.Restored(capture.Uid, capture.Totals);
        return empty;
    }
}
