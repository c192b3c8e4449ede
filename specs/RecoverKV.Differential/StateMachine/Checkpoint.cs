using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Differential.StateMachine;

/// <summary>R10: takes a state through a checkpoint into a new one: it is handed over part by part while it goes on
/// changing; the new one then applies what came meanwhile.</summary>
/// <param name="newState">Makes an empty one.</param>
internal sealed class Checkpoint(Func<KeyValueState> newState)
{
    private readonly List<WriteRequest> _since = [];
    private StateRecords _records = new();
    private StateCapture? _capture;

    public bool IsUnderWay => _capture is not null;

    public void Begin(KeyValueState state)
    {
        _since.Clear();
        _capture = state.Capture();
        _records = new StateRecords();
    }

    /// <summary>The state has applied this.</summary>
    public void Applied(WriteRequest request)
    {
        if (IsUnderWay) _since.Add(request);
    }

    /// <summary>Takes the next part; at the end gives the new state, which is equal to the old one.</summary>
    public KeyValueState? Next(KeyValueState state)
    {
        if (_capture!.Next(2, 100) is { } part)
        {
            _records.TakeCaptured(part);
            return null;
        }

        var restored = newState();
        _records.RestoreTo(restored, _capture.Totals);
        restored.Restored(_capture.Uid, _capture.Totals);
        foreach (var request in _since) restored.Apply(restored.Applied.Next, request);
        _capture = null;
        return Of(restored) == Of(state)
            ? restored
            : throw new DifferenceException($"a state is {Of(state)}, and behind a checkpoint {Of(restored)}");
    }

    private static (long, long, long, ulong) Of(KeyValueState state) =>
        (state.Applied.Value, state.Revision, state.Compacted, state.Digest);
}
