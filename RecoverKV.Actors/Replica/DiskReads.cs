using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// What a replica reads from its disk for others, beside its own work: facts of the journal (R6) and parts of the
/// checkpoint (R10) for peers, and the latter for backups, too. So many at once at most. Used by the replica's actor
/// only, which hands back each <see cref="Result"/>.
/// </summary>
/// <param name="core">The replica.</param>
/// <param name="folder">Its folder.</param>
/// <param name="self">Its actor.</param>
/// <param name="gateway">In whose name clients are answered.</param>
/// <param name="load">Whether clients would wait for large parts.</param>
/// <param name="log">Where failures are told of.</param>
internal sealed class DiskReads(
    ReplicaCore core, DataFolder folder, IActorRef self, IActorRef gateway, ClientLoad load, ILoggingAdapter log)
{
    // Gaps of peers that are read from the journal at once; as many as eight peers ask for by default.
    private const int MaxForPeers = 32;

    // Of clients that make backups.
    private const int MaxForBackups = 4;

    // While a part is sent, the other messages to that peer wait for it.
    private int PeerPartBytes => load.IsPresent && !core.RepairSource.Receivers.AreUrgent
        ? Math.Min(core.Options.FetchBytes, 256 * 1024)
        : core.Options.FetchBytes;

    private readonly JournalReader _journal = new(folder);
    private int _forPeers;
    private int _forBackups;

    /// <summary>What was read, on its way to the replica's actor.</summary>
    public abstract record Result;

    private sealed record JournalRead(Effect.ServeFromJournal Effect, IReadOnlyList<Fact> Facts) : Result;

    private sealed record StateRead(Effect.ServeState Effect, List<StateChunk> Parts) : Result;

    private sealed record Failed(Exception Cause, bool IsOfCheckpoint) : Result;

    private sealed record BackupRead(IActorRef Client, BackupPart Part, bool MayBeLast, Exception? Failure) : Result;

    /// <summary>R6: reads entries for a peer. Where too many are read already, it asks another one after a
    /// while.</summary>
    public void Serve(Effect.ServeFromJournal serve)
    {
        if (_forPeers >= MaxForPeers) return;
        _forPeers++;
        _journal.ReadAsync(serve.FirstFact, serve.LastFact, CancellationToken.None).PipeTo(
            self, success: facts => new JournalRead(serve, facts), failure: e => new Failed(e, false));
    }

    /// <summary>R10: reads parts of the state for a peer, likewise.</summary>
    public void Serve(Effect.ServeState serve)
    {
        if (_forPeers >= MaxForPeers) return;
        _forPeers++;
        var request = serve.Request;
        var bytes = Math.Min(PeerPartBytes, core.RepairSource.BytesFor(request.MaxBytes));
        OwnThread.Run(() => folder.Checkpoints.Read(request.At, serve.To, Read, parts => parts[^1].Next is null))
            .PipeTo(self, success: parts => new StateRead(serve, parts ?? []), failure: e => new Failed(e, true));

        List<StateChunk> Read(CheckpointFile file) => [.. file.Chunks(request.After, bytes).Take(1 + request.More)
            .SelectMany(chunk => request.JoinsParts ? chunk.Split() : [chunk])];
    }

    /// <summary>R10: reads a part of the checkpoint for a backup. Where too many read already, or none may, the client
    /// asks again.</summary>
    public void Serve(BackupRequest request, IActorRef client)
    {
        if (_forBackups >= MaxForBackups || core.TakesState) return;
        var (id, nothing) = (request.Id, new BackupPart(request.Id, -1, default));
        Uid? at = request.At < 0 ? null : new Uid(request.At);

        // While a part is sent, the answers to other clients wait for it.
        var inRows = request.MaxBytes > 0;
        var wanted = inRows && !load.IsPresent ? request.MaxBytes : BackupRequest.SmallPart;
        var bytes = Math.Min(core.RepairSource.BytesFor(wanted), core.Options.AnswerBytes);
        var (cluster, frame) = (core.Cluster, core.View.FrameSize);
        _forBackups++;
        OwnThread.Run(() =>
        {
            // What a client sends says nothing of the disk.
            var after = request.After.IsEmpty
                ? null : UnknownFormatException.UnlessKnown(() => StateCodec.DecodeCursor(request.After));
            return folder.Checkpoints.Read(at, client, file =>
            {
                var chunk = file.Chunks(after, bytes, inRows).First();
                var part = new BackupPart(id, file.Head.Base.Applied.Value, StateCodec.Encode(chunk), cluster, frame);
                // A snapshot for etcd's API reads only the first part this way.
                return new BackupRead(client, part, chunk.Next is null || after is null, null);
            }, read => read.MayBeLast) ?? new BackupRead(client, nothing, true, null);
        }).PipeTo(self, failure: e => new BackupRead(client, nothing, true, e));
    }

    /// <summary>Something was read, or could not be.</summary>
    /// <returns>Why the checkpoint cannot be read, where that will not pass.</returns>
    public Exception? Take(TimeSpan now, Result result)
    {
        Exception? damage = null;
        if (result is BackupRead) _forBackups--;
        else _forPeers--;
        switch (result)
        {
            case JournalRead read:
                core.JournalRead(read.Effect, read.Facts);
                break;
            case StateRead read:
                core.StateRead(now, read.Effect with { Hurries = !load.IsPresent }, read.Parts);
                break;
            case Failed failed:
                log.Write(LogEvents.DiskReadFailed, failed.Cause, "Cannot read the requested data from disk");
                if (failed.IsOfCheckpoint) damage = failed.Cause;
                break;
            case BackupRead read:
                damage = read.Failure;
                if (damage is not null)
                    log.Write(
                        LogEvents.BackupReadFailed, $"Cannot read the checkpoint for a backup: {damage.OneLine()}");
                read.Client.Tell(read.Part, gateway);
                break;
        }

        return damage is not null && (JournalFile.IsOfTheDisk(damage) || DurableFiles.IsUnreadable(damage))
            ? damage
            : null;
    }
}
