using Google.Protobuf;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Archive.Uploading;

/// <summary>A snapshot that is in the archive.</summary>
internal sealed record Snapshot(SnapshotName Name, Manifest Manifest);

/// <summary>
/// Uploads this node's checkpoint part by part, without a copy on disk. After a failure it continues with the same
/// part, or starts again if the checkpoint has been replaced. Not thread-safe.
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
        try
        {
            var (name, manifest) = _draft ??= await BeginAsync(cancellation);
            while (manifest.Parts == 0 || _next is not null) await UploadPartAsync(name, manifest, cancellation);
            // The next sequencer continues after the newest snapshot, and would skip the log that leads up to it.
            while (logEnd() < name.End.Uid) await Task.Delay(50, cancellation);
            await archive.WriteAsync(name.Path, manifest.ToByteArray(), cancellation);
            health.Log(
                LogEvents.ArchiveSnapshot, $"Archived a snapshot at {name.End}, {ByteSize.Down(manifest.Bytes)}");
            return _draft;
        }
        finally
        {
            // The hold stays for the retry of a partial upload. After a cancellation it expires by itself.
            if (_next is null)
                await ((Task)HoldAsync(false, 0, cancellation)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task<LogMark> HoldAsync(bool isHeld, long uid, CancellationToken cancellation) =>
        node.Current!.AskAsync<LogMark>(new ArchiveFeed.HoldCheckpoint(isHeld, uid), cancellation);

    private async Task<Snapshot> BeginAsync(CancellationToken cancellation)
    {
        await HoldAsync(true, 0, cancellation);
        var saved = await ReadHeadAsync(cancellation);
        if (saved is null || saved.Base.Applied.Value < minUid)
        {
            var reply = await node.Gateway.CheckpointAsync(cancellation);
            saved = (reply is { Done: true } ? await ReadHeadAsync(cancellation) : null)
                ?? throw new ArchiveException($"cannot write a checkpoint: {reply?.Text ?? "the replica has stopped"}");
        }

        var uid = saved.Base.Applied.Value;
        var mark = await HoldAsync(true, uid, cancellation);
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
        ReadAsync(() => File.Exists(_file) ? CheckpointReader.Head(_file) : null, cancellation);

    private async Task<T> ReadAsync<T>(Func<T> read, CancellationToken cancellation)
    {
        try
        {
            return await OwnThread.Run(read, cancellation);
        }
        catch (Exception e) when (JournalFile.IsOfTheDisk(e))
        {
            await node.Current!.AskAsync<bool>(new ArchiveFeed.CheckpointUnreadable(e), cancellation);
            throw new ArchiveException($"cannot read {_file}: {e.Message}");
        }
    }

    private async Task UploadPartAsync(SnapshotName name, Manifest manifest, CancellationToken cancellation)
    {
        await HoldAsync(true, 0, cancellation);
        var part = await ReadAsync(
            () => CheckpointReader.Part(_file, new Uid(name.End.Uid), _next, partBytes), cancellation);
        if (part?.Chunk is not { } chunk)
        {
            (_draft, _next) = (null, null);
            for (var i = 0; i < manifest.Parts; i++) await archive.DeleteAsync(name.PartPath(i), cancellation);
            throw new ArchiveException(
                "the node wrote a newer checkpoint before the upload was complete, because a client asked for one, the "
                + "journal grew too long, or over three quarters of the disk quota are used");
        }

        var bytes = StateCodec.Encode(chunk);
        await archive.WriteAsync(name.PartPath(manifest.Parts), bytes, cancellation);
        manifest.Parts++;
        manifest.Bytes += bytes.Length;
        if (chunk.Next is { Kind: StateKind.Keys }) manifest.KeyParts++;
        _next = chunk.Next;
    }
}
