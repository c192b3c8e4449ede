using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;

namespace RecoverKV.Specs.Storage;

/// <summary>Writes and reads checkpoint files without a replica.</summary>
internal static class SavedState
{
    public static CheckpointHead HeadOf(StateCapture capture) =>
        new("replica-n1", Guid.Empty, capture.Totals, LogBase.None with { Applied = capture.Uid });

    public static CheckpointHead Write(string path, KeyValueState state)
    {
        var capture = state.Capture();
        using var file = CheckpointBuilder.Create(path);
        while (capture.Next(50, 10_000) is { } part) file.AddCaptured(part);
        file.Finish(HeadOf(capture));
        return HeadOf(capture);
    }

    public static KeyValueState Load(string path)
    {
        var state = new KeyValueState();
        using var file = CheckpointFile.Open(path);
        file.Load(state);
        return state;
    }
}
