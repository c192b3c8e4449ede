using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

namespace RecoverKV.Actors.State;

/// <summary>
/// R14: the watches on this replica. Each change is sent as it is applied to the clients that can accept it. A watch
/// whose client cannot, or that starts at an older revision, is <i>late</i>. Late watches catch up together from the
/// key history, so no events are queued per watch. A watch that compaction overtakes is cancelled, and its client is
/// notified. Not thread-safe.
/// </summary>
/// <param name="state">The state.</param>
/// <param name="notify">Sends a response to a client.</param>
/// <param name="maxBytes">The approximate size limit of one response. A single change may exceed it.</param>
internal sealed class WatchTable(KeyValueState state, Action<ICaller, WatchAnswer> notify, long maxBytes)
{
    /// <summary>The maximum number of watches on a replica. One client may use three quarters of them.</summary>
    public const int MaxWatches = 64 * 1024;

    /// <summary>
    /// The limit on watches of ranges other than a key or a prefix, because each write checks them all.
    /// </summary>
    public const int MaxRanges = 5120;

    /// <summary>One client's share of <see cref="MaxRanges"/>.</summary>
    public const int MaxRangesOfClient = 4096;

    // The memory used by a watch, without the bounds of its range.
    private const int BytesOfWatch = 640;

    // The budget of one catch-up step: about a millisecond. Each change also costs a check of all ranges.
    private const int StepCost = 8192 * ChangeCost;
    private const int ChangeCost = 16;

    // A revision with more changes than this is read from the key history, in steps.
    private const int MaxAtOnce = 1024;
    private const long StepBytes = 1024 * 1024;

    // Once this much is sent, the remaining watches of a change receive it in later steps.
    private const long MaxBytesSent = 8 * StepBytes;

    // See _sharers.
    private const int MinSharers = 128;

    // The size of a response without its changes.
    private const long BytesOfAnswer = 128;
    private readonly Dictionary<ICaller, Dictionary<long, Watch>> _watches = [];
    private readonly WatchIndex _present = new();
    private readonly WatchIndex _late = new();
    private readonly HashSet<Watch> _allLate = [];
    private readonly List<Watch> _found = [], _reading = [], _passed = [];
    private readonly HashSet<Watch> _toNotify = [];

    // What the watches of a replica get while its node has no memory left.
    private const long MinBytes = 256 * 1024;

    private long _bytes, _granted = long.MaxValue;

    // Counted since the last catch-up step, because many revisions may be applied at once.
    private long _bytesSent;

    // The change at which the next catch-up step resumes. It returns to the slowest watch only when it reaches the
    // newest change or no watch is ahead of it. Otherwise new watches could starve those that are further along.
    private long _reader;

    // The number of late watches that get the same change in one step; the others wait. It falls during a backlog, so
    // that each watch gets many changes in one response, which is much cheaper for its client.
    private int _sharers = MaxWatches;

    // The last change that PartlyApplied has looked at, and the bounds of that revision's keys so far.
    private long _checked;
    private (Key Lowest, Key Highest)? _checkedKeys;

    public int Count => _present.Count + _late.Count;

    /// <summary>The memory limit of all watches, including the bounds of their ranges.</summary>
    public long MaxBytes { get; init; } = long.MaxValue;

    /// <summary>The memory of all watches.</summary>
    public long Bytes => _bytes;

    /// <summary>For specs: the most late watches that get the same change in one step.</summary>
    internal int MaxSharers { get; init; } = MaxWatches;

    private int Sharers => Math.Min(_sharers, MaxSharers);

    private History History => state.Keys.History;

    /// <summary>Whether a client's share has no space for a watch, given the memory limit of all watches.</summary>
    public static bool IsUsedUp(Share share, KeyRange range, long memory) =>
        share.Watches >= Share.Of(MaxWatches) || share.WatchBytes >= Share.Of(memory)
        || share.RangeWatches >= MaxRangesOfClient && WatchIndex.IsSlow(range);

    /// <summary>Adds a watch to a client's share, or removes it if the sign is -1.</summary>
    public static void Charge(Share share, KeyRange range, int overhead, int sign)
    {
        share.Watches += sign;
        share.WatchBytes += sign * (overhead + range.Bytes);
        if (WatchIndex.IsSlow(range)) share.RangeWatches += sign;
    }

    /// <summary>The node has this much memory left for new watches.</summary>
    public void MayGrowBy(long bytes) => _granted = Math.Max(MinBytes, _bytes + bytes);

    /// <summary>Starts a watch, or sends the client a refusal.</summary>
    public void Begin(ICaller caller, WatchRequest request)
    {
        if (state.RulesFor(caller.Share.Principal).CheckReading(request.Range) is { } denial)
        {
            End(caller, request.Id);
            notify(caller, denial.ToWatch(request.Id));
            return;
        }

        var from = request.From == 0 ? state.Revision + 1 : request.From;
        if (from < state.Compacted)
        {
            notify(caller, new WatchAnswer(request.Id, WatchStatus.Compacted, [], state.Compacted));
            return;
        }

        if (Count >= MaxWatches || _bytes >= Math.Min(MaxBytes, _granted)
            || IsUsedUp(caller.Share, request.Range, MaxBytes)
            || WatchIndex.IsSlow(request.Range) && _present.Ranges + _late.Ranges >= MaxRanges)
        {
            notify(caller, new WatchAnswer(request.Id, WatchStatus.Busy, [], 0));
            return;
        }

        End(caller, request.Id);
        var watch = new Watch(caller, request with { Range = request.Range.Detach() }) { From = from };
        if (!_watches.TryGetValue(caller, out var own)) _watches.Add(caller, own = []);
        own.Add(watch.Id, watch);
        Charge(caller.Share, watch.Range, BytesOfWatch, 1);
        _bytes += BytesOfWatch + watch.Range.Bytes;
        notify(caller, new WatchAnswer(watch.Id, WatchStatus.Done, [], from - 1));
        var hasMissed = state.IsPaused && from == state.Revision + 1 && _checkedKeys is var (lowest, highest)
            && watch.Range.IsAtOrAboveFrom(highest.Bytes.Span) && watch.Range.IsBelowTo(lowest.Bytes.Span);
        if (from > state.Revision && !hasMissed) _present.Add(watch);
        else MarkLate(watch, History.LastOf(from - 1) + 1);
    }

    /// <summary>Ends a watch, if it exists.</summary>
    public void End(ICaller caller, long id)
    {
        if (!_watches.TryGetValue(caller, out var own) || !own.Remove(id, out var watch)) return;
        if (own.Count == 0) _watches.Remove(caller);
        Charge(caller.Share, watch.Range, BytesOfWatch, -1);
        _bytes -= BytesOfWatch + watch.Range.Bytes;
        if (watch.IsLate) _allLate.Remove(watch);
        (watch.IsLate ? _late : _present).Remove(watch);
    }

    /// <summary>Ends all watches of a client that is gone.</summary>
    public void End(ICaller caller)
    {
        if (!_watches.TryGetValue(caller, out var own)) return;
        foreach (var id in own.Keys.ToArray()) End(caller, id);
    }

    /// <summary>Ends all watches when this replica may no longer serve them. Their clients resume elsewhere.</summary>
    public void EndAll()
    {
        foreach (var caller in _watches.Keys.ToArray())
        {
            End(caller);
            notify(caller, new WatchAnswer(0, WatchStatus.NotAlive, [], 0));
        }
    }

    /// <summary>R16: the users and roles have changed. Ends the watches that are no longer allowed.</summary>
    public void EndForbidden()
    {
        foreach (var watch in _watches.Values.SelectMany(own => own.Values).ToArray())
        {
            if (state.RulesFor(watch.Principal).CheckReading(watch.Range) is not { } denial) continue;
            End(watch.Caller, watch.Id);
            notify(watch.Caller, denial.ToWatch(watch.Id));
        }
    }

    /// <summary>Changes were applied, all of one revision.</summary>
    /// <param name="first">The number of the first one.</param>
    public void Applied(long first)
    {
        if (_present.Count == 0 || first > History.Last) return;
        if (_checked >= first || History.Last - first >= MaxAtOnce)
        {
            PartlyApplied(first);
            return;
        }

        for (var number = first; number <= History.Last; number++) Find(number, _present);
        foreach (var watch in _toNotify)
        {
            if (watch.Caller.TakesMore && _bytesSent < MaxBytesSent)
            {
                _bytesSent += Send(watch, state.Revision);
                continue;
            }

            watch.Changes = [];
            _present.Remove(watch);
            MarkLate(watch, first);
        }

        _toNotify.Clear();
    }

    /// <summary>A large revision has more changes. The watches that they concern will read it from history, and may
    /// lose it to a compaction. All other watches stay up to date.</summary>
    /// <param name="first">The number of the revision's first change.</param>
    public void PartlyApplied(long first)
    {
        if (_checked < first) (_checked, _checkedKeys) = (first - 1, null);
        var keys = new List<Key>();
        while (_checked < History.Last)
        {
            var key = History[++_checked].Key;
            var (lowest, highest) = _checkedKeys ?? (key, key);
            _checkedKeys = (key.CompareTo(lowest) < 0 ? key : lowest, key.CompareTo(highest) > 0 ? key : highest);
            keys.Add(key);
        }

        if (_present.Count == 0) return;
        foreach (var watch in _present.Take(keys))
        {
            // A watch that starts at a later revision does not need this one.
            if (watch.From > History.RevisionOf(first)) _present.Add(watch);
            else MarkLate(watch, first);
        }
    }

    /// <summary>Whether a watch waits for <see cref="CatchUp"/>.</summary>
    public bool HasLate => _allLate.Count > 0;

    /// <summary>Sends late watches their next changes from the key history.</summary>
    public void CatchUp()
    {
        _bytesSent = 0;
        if (_allLate.Count == 0) _sharers = MaxWatches;
        // History ends in the middle of a revision while the state is paused.
        if (_allLate.Count == 0 || state.IsPaused) return;
        // A single client can have very many watches.
        if (_watches.Count < _allLate.Count && !_watches.Keys.Any(caller => caller.TakesMore)) return;
        var reading = _reading;
        var first = SelectReading();
        if (reading.Count == 0) return;
        var number = ReadHistory(reading, first);
        var bytes = 0L;
        foreach (var watch in reading)
        {
            if (!watch.IsReading) continue;
            watch.IsReading = false;
            if (bytes >= MaxBytesSent && watch.Changes.Count > 0)
            {
                (watch.Changes, _reader) = ([], Math.Min(_reader, watch.Next));
                continue;
            }

            // A watch that is already past this step keeps its position.
            if (watch.Next < number) watch.Next = number;
            else if (watch.Next > History.Last + 1) continue;
            var isPresent = watch.Next > History.Last;
            if (watch.Changes.Count > 0 || isPresent)
                bytes += Send(watch, isPresent ? state.Revision : CompleteBelow(number));
            if (!isPresent) continue;
            _late.Remove(watch);
            _allLate.Remove(watch);
            watch.IsLate = false;
            _present.Add(watch);
        }

        reading.Clear();
        _toNotify.Clear();
    }

    // Selects the late watches of this step, and returns the first change that they need. It visits each only once,
    // because a step may serve a hundred of many thousands.
    private long SelectReading()
    {
        var first = long.MaxValue;
        foreach (var watch in _allLate)
        {
            if (!watch.Caller.TakesMore) continue;
            if (watch.Next < History.First)
            {
                End(watch.Caller, watch.Id);
                notify(watch.Caller, new WatchAnswer(watch.Id, WatchStatus.Compacted, [], state.Compacted));
            }
            else if (watch.Next >= _reader) Select(watch);
            else _passed.Add(watch);
        }

        if (_reading.Count == 0 && _passed.Count > 0)
        {
            _reader = 0;
            _passed.ForEach(Select);
        }

        _passed.Clear();
        return first;

        void Select(Watch watch)
        {
            (watch.IsReading, first) = (true, Math.Min(first, watch.Next));
            _reading.Add(watch);
        }
    }

    // Collects the changes of one step, and returns the number of the first one that it has not read.
    private long ReadHistory(List<Watch> reading, long first)
    {
        // Watches that do not read, such as those of a stalled client, must not use up the step.
        var index = 2 * reading.Count < _late.Count ? IndexOfReading(reading) : _late;
        var (number, bytes, copied) = (first, 0L, 0L);
        long? nextTurn = null;
        for (var cost = 0; number <= History.Last && cost < StepCost && bytes < StepBytes && copied < MaxBytesSent / 2;
            number++)
        {
            var (size, watches) = Find(number, index);
            (bytes, copied) = (bytes + size, copied + size * watches);
            cost += ChangeCost + index.Ranges + _found.Count;
            if (watches < Sharers || _found.Count == watches) continue;
            foreach (var watch in _found)
            {
                if (watch is not { IsReading: true, Changes.Count: 0 }) continue;
                (watch.IsReading, watch.Next) = (false, Math.Max(watch.Next, number));
                nextTurn = Math.Min(nextTurn ?? long.MaxValue, watch.Next);
            }

            if (2 * (_found.Count - watches) >= index.Count) index = IndexOfReading(reading);
        }

        var hasBacklog = number <= History.Last;
        _reader = Math.Min(nextTurn ?? number, number) is var next && next <= History.Last ? next : 0;
        if (!hasBacklog) _sharers = Math.Min(2 * _sharers, MaxWatches);
        else if (copied >= MaxBytesSent / 2) _sharers = Math.Max(_sharers / 4, MinSharers);
        return number;
    }

    private static WatchIndex IndexOfReading(List<Watch> watches)
    {
        var index = new WatchIndex();
        foreach (var watch in watches)
            if (watch.IsReading) index.Add(watch);
        return index;
    }

    // The last revision whose changes all precede this change.
    private long CompleteBelow(long number) => History.RevisionOf(number) - 1;

    /// <summary>Sends the current revision to up-to-date watches, so that they can resume from it elsewhere.</summary>
    public void SendProgress()
    {
        foreach (var caller in _watches.Keys) SendProgress(caller);
    }

    /// <summary>Sends the current revision to one client's up-to-date watches.</summary>
    public void SendProgress(ICaller caller)
    {
        if (!_watches.TryGetValue(caller, out var own)) return;
        if (!own.Values.Any(w => w.IsLate))
            notify(caller, new WatchAnswer(0, WatchStatus.Done, [], state.Revision));
        else
            foreach (var watch in own.Values.Where(w => !w.IsLate))
                notify(caller, new WatchAnswer(watch.Id, WatchStatus.Done, [], state.Revision));
    }

    private void MarkLate(Watch watch, long next)
    {
        (watch.IsLate, watch.Next) = (true, next);
        _late.Add(watch);
        _allLate.Add(watch);
    }

    // Adds the change to the next response of each matching watch. Returns its size and the number of those watches.
    private (long Bytes, int Watches) Find(long number, WatchIndex index)
    {
        var change = History[number];
        _found.Clear();
        index.Find(change.Key, _found);
        if (_found.Count == 0) return default;
        var after = state.Keys.After(number, change.Key);
        var item = after?.ToKeyValue()
            ?? new KeyValue(change.Key, default, 0, change.Revision, 0, 0, 0);
        var watchChange = Form(item, change.Before?.ToKeyValue());
        var plain = watchChange.Previous is null ? watchChange : Form(item, null);
        var watches = 0;
        foreach (var watch in _found)
        {
            if (change.Revision < watch.From || !watch.Wants(after is not null)) continue;
            if (watch.IsLate && (watch.Next > number || !watch.IsReading)) continue;
            if (watch.IsLate && watches >= Sharers && watch.Changes.Count == 0) continue;
            watch.Changes.Add(watch.WantsPrevious ? watchChange : plain);
            _toNotify.Add(watch);
            watches++;
        }

        return (watches == 0 ? 0 : WatchesCodec.SizeOf(watchChange), watches);
    }

    private WatchChange Form(KeyValue item, KeyValue? previous)
    {
        var change = new WatchChange(item, previous);
        var isShared = _found.Count > 1 && WatchesCodec.SizeOf(change) <= SharedChange.MaxBytes;
        return isShared ? change with { Shared = new SharedChange() } : change;
    }

    // Sends the collected changes in pieces that fit in a message, and returns their total size. A piece may end within
    // a revision, so each reports only the last revision that is complete.
    private long Send(Watch watch, long complete)
    {
        var (changes, begin, bytes, all) = (watch.Changes, 0, 0L, BytesOfAnswer);
        watch.Changes = [];
        for (var i = 0; i < changes.Count; i++)
        {
            bytes += WatchesCodec.SizeOf(changes[i]);
            all += WatchesCodec.SizeOf(changes[i]);
            if (i == begin || bytes <= maxBytes) continue;
            notify(watch.Caller, new WatchAnswer(
                watch.Id, WatchStatus.Done, changes[begin..i], changes[i].Item.ModRevision - 1));
            (begin, bytes) = (i, WatchesCodec.SizeOf(changes[i]));
        }

        notify(watch.Caller, new WatchAnswer(
            watch.Id, WatchStatus.Done, begin == 0 ? changes : changes[begin..], complete));
        return all;
    }
}
