using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;

namespace RecoverKV.Specs.Host;

/// <summary>Changes the keys of a checkpoint or backup so that its checksums and totals stay valid.</summary>
internal static class AlteredCheckpoint
{
    /// <summary>Rewrites a file. <paramref name="change"/> returns the keys that replace one key.</summary>
    public static void Write(string path, Func<KeyRecord, KeyRecord[]> change)
    {
        var draft = path + ".altered";
        using (var source = CheckpointFile.Open(path))
        using (var copy = CheckpointBuilder.Create(draft))
        {
            var whole = source.Chunks(null, int.MaxValue, inRows: false).Single().Part;
            var keys = whole.Keys.SelectMany(change).ToList();
            whole.Keys.Clear();
            whole.Keys.AddRange(keys);
            copy.Add(whole);
            var (head, sum) = (source.Head, copy.EndRecords());
            copy.Finish(head with { Totals = head.Totals with { Keys = sum.Keys, Digest = sum.Digest } });
        }

        File.Move(draft, path, overwrite: true);
    }
}
