using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Actors.Storage.Scan;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: writes a replica's checkpoints and incoming state transfers, on a dispatcher with its own thread. It requests
/// more after each part. After a failure, it ignores the parts that were still in flight.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An actor ends in PostStop.")]
internal sealed class CheckpointWriter : ReceiveActor
{
    // A throttled checkpoint sleeps this many times as long as it works, so it takes a tenth of a core.
    private const int PauseFactor = 9;

    private static readonly TimeSpan HistoryPatience = TimeSpan.FromSeconds(5);

    private readonly string _path;
    private readonly OpenCheckpoints _open;
    private readonly CheckpointSetup? _setup;
    private CheckpointBuilder? _draft;
    private PartFile? _offered;
    private IncomingCheckpoint? _incoming;
    private DiskScan? _pass;

    /// <summary>Begin a checkpoint, in place of any that is in progress.</summary>
    public sealed record Begin;

    /// <summary>Write a part of a capture. If it is throttled, pause before requesting the next one.</summary>
    public sealed record Write(StatePart Part, DiskPace Pace = DiskPace.Steady);

    /// <summary>
    /// Complete the checkpoint, sync it and give it its name. With <c>Offers</c>, readers may open it before the sync,
    /// which <see cref="Offered"/> reports. The renaming first waits a while for <c>History</c>, without which a
    /// restart would lose the history files.
    /// </summary>
    public sealed record Finish(
        CheckpointHead Head, DiskPace Pace = DiskPace.Steady, bool Offers = false, Task? History = null);

    /// <summary>The checkpoint can be read, but is not durable yet.</summary>
    public sealed record Offered;

    /// <summary>Asks for the next part.</summary>
    public sealed class More
    {
        /// <summary>The single instance.</summary>
        public static readonly More Instance = new();
    }

    /// <summary>The checkpoint is durable.</summary>
    /// <param name="Head">Its metadata.</param>
    /// <param name="Bytes">The size of the file.</param>
    public sealed record Done(CheckpointHead Head, long Bytes);

    /// <summary>The checkpoint may not be durable, in which case the previous one still is.</summary>
    public sealed record Failed(Exception Cause);

    /// <summary>
    /// Write a part of a peer's state to the incoming file. After the last part, verify the totals that the peer
    /// announced. Unless <c>Hurries</c> is set, it waits until the disk has taken the part. The state is also
    /// loaded, as long as it takes fewer bytes than <c>Memory</c>.
    /// </summary>
    public sealed record Take(Uid At, bool IsFirst, StateChunk Chunk, bool Hurries = false, long Memory = 0);

    /// <summary>Free the memory of the incoming state, and keep its file.</summary>
    public sealed record Unload;

    /// <summary>The part was written, and the incoming state now takes <c>Memory</c> bytes. On a failure, the incoming
    /// file is deleted.</summary>
    public sealed record Taken(Exception? Failure, long Memory);

    /// <summary>Delete the incoming file.</summary>
    public sealed class Drop
    {
        /// <summary>The single instance.</summary>
        public static readonly Drop Instance = new();
    }

    /// <summary>Replace the checkpoint with the incoming file.</summary>
    public sealed record Install(CheckpointHead Head);

    /// <summary>The checkpoint was replaced; after a failure it may be either. The writer ignores all further commands.
    /// </summary>
    public sealed record Installed(Exception? Failure);

    /// <summary>Run the next step of a pass, which thus never overlaps the replacement of the file. The replica
    /// gets any <see cref="DiskScan.Damage"/>. The response is <see cref="Scanned"/> or a failure.</summary>
    public sealed record Scan(DiskScan Pass);

    /// <summary>The step has run. <c>IsIntact</c> means that the pass is complete and has found nothing.</summary>
    public sealed record Scanned(bool HasMore, bool IsIntact, TimeSpan Took);

    /// <summary>Creates the writer of a checkpoint file. The setup, if any, gets a received state for the replica's
    /// next start.</summary>
    public CheckpointWriter(string path, OpenCheckpoints open, CheckpointSetup? setup = null)
    {
        (_path, _open, _setup) = (path, open, setup);
        Receive<Scan>(scan => Sender.Tell(Step(scan.Pass)));
        Receive<Begin>(_ => Work(() =>
        {
            Abandon();
            _draft = CheckpointBuilder.Create(DraftPath);
            return More.Instance;
        }));
        Receive<Write>(write => Work(() => _draft is { } draft ? Add(draft, write) : null));
        Receive<Finish>(finish => Work(() => _draft is { } draft ? Complete(draft, finish) : null));
        Receive<Take>(take =>
            Context.Parent.Tell(new Taken(Attempt(() => Keep(take), DropIncoming), _incoming?.Bytes ?? 0)));
        Receive<Unload>(_ => _incoming?.Unload());
        Receive<Drop>(_ => Quietly(DropIncoming));
        Receive<Install>(install =>
        {
            Context.Parent.Tell(new Installed(Attempt(() => PutInPlace(install.Head), DropIncoming)));
            Become(() => ReceiveAny(_ => { }));
        });
    }

    private string IncomingPath => _path + CheckpointFile.Incoming;

    private string DraftPath => _path + CheckpointFile.Anew;

    /// <inheritdoc/>
    protected override void PreStart() => Quietly(() =>
    {
        // The others are what an interrupted 0.7.0 may have left.
        foreach (var suffix in new[] { CheckpointFile.Anew, ".new", ".anew.new", ".incoming.new", ".outgoing" })
            CheckpointFile.Delete(_path + suffix);
    });

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _draft?.Dispose();
        _incoming?.Dispose();
        _pass?.CloseCheckpoint();
        _open.Dispose();
    }

    private static More Add(CheckpointBuilder draft, Write write)
    {
        var begun = Stopwatch.GetTimestamp();
        draft.AddCaptured(write.Part);
        var took = Stopwatch.GetElapsedTime(begun);
        draft.WriteBack(write.Pace);
        if (write.Pace == DiskPace.Throttled) AppendedFile.Throttle(PauseFactor * took);
        return More.Instance;
    }

    private Done Complete(CheckpointBuilder draft, Finish finish)
    {
        draft.Finish(finish.Head);
        if (finish.Offers)
        {
            _offered = _open.Offer(DraftPath);
            Context.Parent.Tell(new Offered());
        }

        draft.Sync(finish.Pace);
        draft.Dispose();
        if (finish.History is { } history) Task.WaitAny([history], HistoryPatience);
        Replace(DraftPath);
        _draft = null;
        return new Done(finish.Head, draft.Length);
    }

    private void Replace(string by)
    {
        _pass?.CloseCheckpoint();
        _open.Replace(() => CheckpointName.Give(by, _path), _offered);
        _offered = null;
        CheckpointName.Sync(_path);
    }

    private void Abandon()
    {
        _draft?.Dispose();
        if (_offered is { } offered) _open.Withdraw(offered);
        (_draft, _offered) = (null, null);
        CheckpointFile.Delete(DraftPath);
    }

    private object Step(DiskScan pass)
    {
        var (begun, hasMore) = (Stopwatch.GetTimestamp(), false);
        if (Attempt(() => hasMore = pass.Step(), pass.CloseCheckpoint) is { } failure)
            return new Status.Failure(failure);
        _pass = hasMore ? pass : null;
        if (pass.Found is { } damage) Context.Parent.Tell(damage);
        return new Scanned(hasMore, IsIntact: !hasMore && pass.Found is null, Stopwatch.GetElapsedTime(begun));
    }

    private void Keep(Take take)
    {
        if (take.IsFirst) DropIncoming();
        _incoming ??= take.IsFirst
            ? new IncomingCheckpoint(CheckpointBuilder.Create(IncomingPath, take.At), _setup?.NewState())
            : new IncomingCheckpoint(CheckpointBuilder.Resume(IncomingPath), null);
        _incoming.Add(take);
    }

    private void PutInPlace(CheckpointHead head)
    {
        Abandon();
        var incoming = _incoming ?? throw new FileNotFoundException($"{IncomingPath} was deleted");
        incoming.Finish(head);
        incoming.Dispose();
        Replace(IncomingPath);
        if (incoming.State is { } state) _setup?.Offer(head, state);
    }

    private void DropIncoming()
    {
        _incoming?.Dispose();
        _incoming = null;
        CheckpointFile.Delete(IncomingPath);
    }

    // Tells the replica the result of a step, if it has one, or its failure.
    private void Work(Func<object?> step)
    {
        object? result = null;
        if (Attempt(() => result = step(), Abandon) is { } failure)
        {
            if (DurableFiles.IsFull(failure)) _open.GiveWay(0);
            result = new Failed(failure);
        }

        if (result is not null) Context.Parent.Tell(result);
    }

    // For best-effort steps, whose failure needs no report.
    private static void Quietly(Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A later command runs into the same fault and reports it.
        }
    }

    private static Exception? Attempt(Action action, Action whenFailed)
    {
        try
        {
            action();
            return null;
        }
#pragma warning disable CA1031 // Every failure must be reported to the replica.
        catch (Exception e)
#pragma warning restore CA1031
        {
            Quietly(whenFailed);
            return e;
        }
    }
}
