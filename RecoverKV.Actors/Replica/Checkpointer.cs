using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R10: when a replica makes a checkpoint, and its steps: the core hands the state over in parts of well under a
/// millisecond, as fast as the writer takes them, while writes go on. Used by the replica's actor only.
/// </summary>
/// <param name="core">The replica.</param>
/// <param name="folder">Its folder.</param>
/// <param name="settings">How much is written between two of them.</param>
/// <param name="writer">Writes them.</param>
/// <param name="gateway">In whose name clients are answered.</param>
/// <param name="log">Where they are told of.</param>
/// <param name="last">The uid of the checkpoint that there is.</param>
/// <param name="lastKeys">How many keys that has.</param>
internal sealed class Checkpointer(
    ReplicaCore core, DataFolder folder, CheckpointSettings settings, IActorRef writer, IActorRef gateway,
    ILoggingAdapter log, Uid last, long lastKeys)
{
    // Who asks for one that begins after it asked; and who waits for the one under way.
    private const int MaxAsking = 64;
    private readonly List<(IActorRef Client, long Id)> _asking = [];
    private readonly List<(IActorRef Client, long Id)> _waiting = [];

    private const int PartRecords = 512;
    private const int PartBytes = 256 * 1024;

    // Of one that hurries. Under full load the writer would wait for each part some ten times as long as it writes it,
    // as its question stands behind batches of writes.
    internal const int PartsAhead = 16;

    // Behind a part, in times of what it took: a third of a processor where somebody waits for it or it is overdue,
    // a tenth where writes go on, else a fortieth.
    private const int Rest = 2, LoadRest = 9, QuietRest = 39;

    // See CheckpointPolicy.Delay.
    private const double Overdue = 0.1, FarOverdue = 0.2;
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(10);

    // Between two that are made for want of room.
    private static readonly TimeSpan Relief = TimeSpan.FromSeconds(2);

    // Who is answered may be a backup, which must have its time to say so before the next one who asked gets his.
    private static readonly TimeSpan Claim = TimeSpan.FromSeconds(1);
    private TimeSpan _claimedUntil = TimeSpan.MinValue;
    private readonly CheckpointPolicy _times = new(settings) { SavedKeys = lastKeys };
    private readonly ShrinkPolicy _shrink = new();
    private Checkpoint? _making;
    private Action? _whenLast;
    private bool _isWaiting;

    // Whether the last one has kept the room of its log for the next.
    private bool _hasHurried;

    // The one that there is; and whether the one under way takes its place.
    private bool _isDamaged, _isAnew;
    private TimeSpan _notBefore = TimeSpan.MinValue;
    private Uid _lastUid = last;
    private long _lastBytes;
    private long _makingBytes;

    // What the writer has been given, and has not done yet.
    private int _underWay;

    // R13: with which change its history begins.
    private long _lastChange = core.State.History.First;

    // Of the file.
    private long _size = new FileInfo(folder.Store) is { Exists: true } file ? file.Length : 0;

    /// <summary>Why none can be written, in one line for the operator; null if one can, as far as is known.</summary>
    public string? Trouble { get; private set; }

    /// <summary>Begins one if enough was written since the last, and goes on with one that waits for the
    /// journal.</summary>
    public void Tick(TimeSpan now)
    {
        _times.Measure(now, core.Applied);
        if (_asking.Count > 0 && (_making is null || _isWaiting) && core.GivesState(now))
        {
            // It would end what is under way.
            Answer(
                _asking, false,
                "a peer or a backup is reading its last checkpoint; try again later, or use another node");
        }

        if (core.TakesState)
            Answer(_asking, false, "this replica is still receiving its state from a peer; see `recoverkv status`");
        if (_making is not null)
        {
            if (_isWaiting) GoOn(now);
            TellOfJournal();
        }
        else if (_whenLast is { } then)
        {
            _whenLast = null;
            BeginLast(then);
        }
        else if (!core.TakesState && !core.IsPaused && now >= _claimedUntil
            && (_asking.Count > 0 || now >= _notBefore && (Trouble is not null || IsTime(now) || IsShrinkTime(now))))
        {
            Begin(shrinks: !core.GivesState(now) && _shrink.Begin(now, _size, core.State));
        }
        else if (_hasHurried && !_times.IsWritten)
        {
            _hasHurried = false;
            writer.Tell(CheckpointWriter.MoveLog.Instance);
        }
    }

    // The checkpoint is finished when the journal is written again; nobody has to wait for that.
    private void TellOfJournal()
    {
        if (core.JournalTrouble is not { } trouble || !_isWaiting || core.MayFinish(_making!)) return;
        var why = $"the disk is not accepting writes: {trouble}";
        Answer(_waiting, false, why);
        Answer(_asking, false, why);
    }

    // What history has given up since the last one is read by a start for nothing, as what was written is replayed.
    private bool IsTime(TimeSpan now) => _times.IsTime(
        Math.Max(Writes, core.State.History.First - _lastChange), Bytes, core.KeyCount,
        core.GivesState(now) ? _size : null, core.IsDiskFull);

    // Under write load, the next regular checkpoint shrinks the file.
    private bool IsShrinkTime(TimeSpan now) =>
        !_times.IsWritten && !core.GivesState(now) && _shrink.IsDue(now, _size, core.State);

    // Since the last one.
    private long Writes => core.Applied - _lastUid;

    private long Bytes => core.State.AppliedBytes - _lastBytes;

    /// <summary>R8, R10: the replica has left. It is told when to stop: at once, or when a checkpoint is written where
    /// that makes the next start faster than it takes.</summary>
    public void BeginLast(Action then)
    {
        var isWorth = _isDamaged || _isAnew || _times.IsWorthBeforeStop(Writes, core.KeyCount);
        if (isWorth && _making is null && !core.TakesState && !core.IsPaused) Begin();
        // During a pause, Tick calls this again.
        if (!isWorth || _making is null && !core.IsPaused)
        {
            then();
            return;
        }

        _whenLast = then;
    }

    /// <summary>So many reads have come: a time of many is not quiet.</summary>
    public void Read(int count) => _times.Read(count);

    /// <summary>A client wants one of what is there by now.</summary>
    public void Ask(CheckpointNode request, IActorRef client)
    {
        if (_asking.Count < MaxAsking) _asking.Add((client, request.Id));
        else client.Tell(new AdminReply(request.Id, false, "too many checkpoint requests; try again later"), gateway);
    }

    /// <summary>The replica stops, and its connections may not: who waits would never hear of it.</summary>
    public void Stop()
    {
        const string Why = "the replica stopped before the checkpoint was written";
        Answer(_waiting, false, Why);
        Answer(_asking, false, Why);
    }

    /// <summary>The writer has done a step, and wants more.</summary>
    public void Next(TimeSpan now)
    {
        _underWay--;
        GoOn(now);
    }

    private void GoOn(TimeSpan now)
    {
        if (_making is not { } making) return;
        _isWaiting = false;
        var delay = _times.Delay(Writes, Bytes);
        // Two for one at most, so that no step is long.
        var wanted = delay >= Overdue ? Math.Min(PartsAhead, _underWay + 2) : 1;
        for (; _underWay < wanted && making.State.Next(PartRecords, PartBytes) is { } part; _underWay++)
            writer.Tell(new CheckpointWriter.Write(part, RestBehind(delay)));
        if (_underWay > 0) return;
        // Meanwhile it was found that this one must be in a new file.
        if (_isDamaged && !core.IsPaused) Begin();
        else if (_isDamaged || !core.MayFinish(making) || IsInTheWay(now)) _isWaiting = true;
        else
        {
            _hasHurried = _whenLast is null && FallsBehind(delay);
            writer.Tell(new CheckpointWriter.Finish(
                new CheckpointHead(folder.PersistenceId, core.Cluster, making.State.Totals, making.Base), _hasHurried));
        }
    }

    // A peer has begun to take the one that there is, and would have to start over. This one waits, unless somebody, or
    // a full disk, waits for it, or that one is of no use.
    private bool IsInTheWay(TimeSpan now) => core.GivesState(now) && !IsTime(now) && !core.IsDiskFull && !_isAnew
        && _whenLast is null && _waiting.Count == 0;

    // None before a stop, for which nothing else goes on. Who asked for one waits for it. And where writes go on, a
    // start would have more and more to replay: the less it keeps up with them, the less it rests.
    private int RestBehind(double delay) =>
        _whenLast is not null || FallsBehind(delay) ? 0
        : _waiting.Count + _asking.Count > 0 || delay >= Overdue ? Rest
        : _times.IsWritten && delay >= 0 ? LoadRest
        : QuietRest;

    private bool FallsBehind(double delay) => _times.IsWritten && delay >= FarOverdue;

    /// <summary>The one that there is cannot be read. It is made anew, of memory, which has everything.</summary>
    public void IsDamaged(Exception cause)
    {
        if (_isDamaged || _isAnew) return;
        _isDamaged = true;
        Trouble = $"the checkpoint is damaged and is being rewritten: {cause.OneLine()}";
        log.Warning("{0}", Trouble);
    }

    /// <summary>It is on the disk.</summary>
    public void Done(TimeSpan now, CheckpointWriter.Done done)
    {
        log.Info(
            "Checkpoint of {0} keys at uid {1}, {2} MiB", done.Head.Totals.Keys, done.Head.Base.Applied,
            done.Bytes >> 20);
        core.CheckpointSaved(_making!);
        _shrink.Done(done.Bytes);
        (_making, _isAnew) = (null, false);
        if (!_isDamaged) Trouble = null;
        (_lastUid, _lastChange) = (done.Head.Base.Applied, done.Head.Totals.FirstChange);
        (_lastBytes, _size, _times.SavedKeys) = (_makingBytes, done.Bytes, done.Head.Totals.Keys);
        if (core.IsDiskFull) _notBefore = now + Relief;
        if (_waiting.Count > 0 && _asking.Count > 0) _claimedUntil = now + Claim;
        Answer(_waiting, true, $"{done.Head.Totals.Keys} keys at uid {done.Head.Base.Applied}, {done.Bytes} bytes");
        // It may have been begun long before the end: then there is another one.
        if (_whenLast is not { } then) return;
        _whenLast = null;
        BeginLast(then);
    }

    /// <summary>It is not; the one before stays.</summary>
    public void Failed(TimeSpan now, Exception cause)
    {
        var hadAll = _making?.State.IsAll ?? true;
        _shrink.Failed();
        core.ForgetCheckpoint();
        _making = null;
        // What changed was of no use where the file is damaged or gone; and where much was deleted, all that is left
        // may take less room.
        if (!hadAll)
        {
            if (!JournalFile.IsPassing(cause))
                log.Warning("The incremental checkpoint failed; writing a full one: {0}", cause.OneLine());
            if (core.IsPaused)
            {
                // Tick begins it when the request that is being applied is complete.
                _asking.AddRange(_waiting);
                _waiting.Clear();
                return;
            }

            Begin();
        }

        if (_making is not null) return;
        (_isDamaged, _isAnew) = (_isDamaged || _isAnew, false);
        var why = JournalFile.IsPassing(cause) ? JournalFile.InWords(cause, CheckpointFile.Name) : cause.OneLine();
        var trouble = $"cannot write a checkpoint (will retry): {why}";
        if (Trouble is null) log.Warning("{0}", trouble);
        Trouble = trouble;
        _notBefore = now + Retry;
        Answer(_waiting, false, $"the checkpoint was not written: {why}");
        _whenLast?.Invoke();
        _whenLast = null;
    }

    private void Begin(bool shrinks = false)
    {
        if (_isDamaged || shrinks) core.ForgetCheckpoint();
        _making = core.BeginCheckpoint();
        if (_making is null)
        {
            Answer(_asking, false, "this replica cannot trust the data on its disk; see `recoverkv status`");
            return;
        }

        _waiting.AddRange(_asking);
        _asking.Clear();
        (_makingBytes, _underWay) = (core.State.AppliedBytes, 1);
        (_isAnew, _isDamaged) = (_isDamaged, false);
        writer.Tell(new CheckpointWriter.Begin(_making.State.IsAll ? null : _lastUid, _isAnew, shrinks));
    }

    private void Answer(List<(IActorRef Client, long Id)> clients, bool done, string text)
    {
        foreach (var (client, id) in clients) client.Tell(new AdminReply(id, done, text), gateway);
        clients.Clear();
    }
}
