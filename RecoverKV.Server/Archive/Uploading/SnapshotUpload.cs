using Google.Protobuf;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Archive.Uploading;

/// <summary>A snapshot that is in the archive.</summary>
internal sealed record Snapshot(SnapshotName Name, Manifest Manifest);

/// <summary>
/// Uploads this node's checkpoint part by part, without a copy on disk. After a failure it continues with the same
/// part, or starts again if the checkpoint is gone. Not thread-safe.
/// </summary>
/// <param name="archive">Where it goes.</param>
/// <param name="node">The node.</param>
/// <param name="minUid">The checkpoint must have this uid or a later one.</param>
/// <param name="logEnd">Gives the last uid of the uploaded log.</param>
/// <param name="partBytes">About the size of a part.</param>
/// <param name="health">Has the log.</param>
internal sealed class SnapshotUpload(
    ClusterArchive archive, NodeStore node, long minUid, Func<long> logEnd, int partBytes, ArchiveHealth health)
{
    private readonly string _file = Path.Combine(node.Settings.Data, CheckpointFile.Name);
    private Snapshot? _draft;
    private StateCursor? _next;

    public async Task<Snapshot> RunAsync(CancellationToken cancellation)
    {
        var (name, manifest) = _draft ??= await BeginAsync(cancellation);
        while (manifest.Parts == 0 || _next is not null) await UploadPartAsync(name, manifest, cancellation);
        node.Current!.Checkpoints.Release(this);
        // The next sequencer continues after the newest snapshot, and would skip the log that leads up to it.
        while (logEnd() < name.End.Uid) await Task.Delay(50, cancellation);
        await archive.WriteAsync(name.Path, manifest.ToByteArray(), cancellation);
        health.Log(LogEvents.ArchiveSnapshot, $"Archived a snapshot at {name.End}, {ByteSize.Down(manifest.Bytes)}");
        return _draft;
    }

    private async Task<Snapshot> BeginAsync(CancellationToken cancellation)
    {
        var saved = await ReadHeadAsync(cancellation);
        if (saved is null || saved.Base.Applied.Value < minUid)
        {
            var reply = await node.Gateway.CheckpointAsync(cancellation);
            saved = (reply is { Done: true } ? await ReadHeadAsync(cancellation) : null)
                ?? throw new ArchiveException($"cannot write a checkpoint: {reply?.Text ?? "the replica has stopped"}");
        }

        var uid = saved.Base.Applied.Value;
        var mark = await node.Current!.AskAsync<LogMark>(new ArchiveFeed.GetMark(uid), cancellation);
        // The view is read after the checkpoint was made, so its limits admit every key and value in it.
        var head = await node.Current!.AskAsync<ArchiveFeed.Head>(new ArchiveFeed.GetHead(), cancellation);
        return new Snapshot(
            new SnapshotName(new Point(uid, saved.Totals.Revision, mark.Time), Guid.CreateVersion7()),
            new Manifest
            {
                Digest = saved.Totals.Digest,
                Membership = Membership.Of(head.FrameSize, head.Roster),
                KeyId = archive.KeyId,
            });
    }

    private Task<CheckpointHead?> ReadHeadAsync(CancellationToken cancellation) =>
        ReadAsync(null, file => file.Head, cancellation);

    private async Task<T?> ReadAsync<T>(Uid? at, Func<CheckpointFile, T> read, CancellationToken cancellation)
        where T : class
    {
        try
        {
            return await OwnThread.Run(() => node.Current!.Checkpoints.Read(at, this, read), cancellation);
        }
        catch (Exception e) when (JournalFile.IsOfTheDisk(e) || DurableFiles.IsUnreadable(e))
        {
            node.Current!.RepairCheckpoint(e);
            throw new ArchiveException($"cannot read {_file}: {e.Message}");
        }
    }

    private async Task UploadPartAsync(SnapshotName name, Manifest manifest, CancellationToken cancellation)
    {
        if (await ReadAsync(new Uid(name.End.Uid), file => file.Chunks(_next, partBytes).First(), cancellation)
            is not { } chunk)
        {
            (_draft, _next) = (null, null);
            for (var i = 0; i < manifest.Parts; i++) await archive.DeleteAsync(name.PartPath(i), cancellation);
            throw new ArchiveException(
                "the node needed the disk space of the checkpoint before its upload was complete, or has restarted");
        }

        var bytes = StateCodec.Encode(chunk);
        await archive.WriteAsync(name.PartPath(manifest.Parts), bytes, cancellation);
        manifest.Parts++;
        manifest.Bytes += bytes.Length;
        if (chunk.Next is { Kind: StateKind.Keys }) manifest.KeyParts++;
        _next = chunk.Next;
    }
}
