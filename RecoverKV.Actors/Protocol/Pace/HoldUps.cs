namespace RecoverKV.Actors.Protocol.Pace;

/// <summary>R8: finds the members that hold up a commit which a majority has acknowledged. If all are slow, none does.
/// Not thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
internal sealed class HoldUps(ProtocolContext context)
{
    // A new process is slow for its first writes, while it loads their code.
    private const int WarmUpSteps = 20;

    // What a busy link carries at least, in bytes per millisecond.
    private const double LinkRate = 4096;

    // So many turns within the windows of a DelayMeter point to this node's own links.
    private const int TurnsOfBadLinks = 5;

    private readonly ProtocolOptions _options = context.Options;
    private readonly Dictionary<NodeId, Record> _records = [];
    private readonly Queue<TimeSpan> _turns = new();
    private NodeId? _lastAbsent;
    private (Uid Held, TimeSpan Since) _majority;
    private TimeSpan _majorityStep;

    // When the last drop of a member that was alive is forgotten.
    private TimeSpan _mistakesEndAt = Times.Never;

    private sealed class Record(long run, TimeSpan since)
    {
        public long Run => run;

        public TimeSpan Since => since;

        public (Uid Held, long Steps) Progress { get; set; }

        /// <summary>When it was last heard before a gap that has not ended yet.</summary>
        public (TimeSpan Since, bool WasInSync)? Absence { get; set; }
    }

    /// <summary>Whether different followers keep falling silent for a moment.</summary>
    public bool AreInTurn => _turns.Count >= TurnsOfBadLinks;

    /// <summary>Whether two different ones have done so lately.</summary>
    public bool HasTurned => _turns.Count > 0;

    private TimeSpan Recent => DelayMeter.Windows * _options.Window;

    private TimeSpan MistakeTime => 300 * _options.Window;

    /// <summary>Whether an in-sync member has held up a commit for too long: at all if it is disconnected, briefly if
    /// it is silent, or beyond both the silence limit and the tolerated delay if only its disk is.</summary>
    public bool IsHoldingUp(LedView view, FollowerProgress member)
    {
        if (_options.DropAfter == TimeSpan.Zero) return false;
        // Writes would have to wait for a long read lease anyway.
        var isQuick = !_options.HasLongLeases;
        if (isQuick && member.IsDisconnected && member.Contiguous < view.Batches.Last) return true;
        if (member.BehindSince is not { } since) return false;
        var limit = Times.Max(view.SilenceLimit, _options.ToleratedDelay);
        if (context.Now - since > limit + 3 * _majorityStep + TransitTime(view)) return true;
        if (!isQuick) return false;
        // Each mistake after the first doubles the time.
        var mistakes = Math.Clamp(Math.Ceiling((_mistakesEndAt - context.Now) / MistakeTime), 1, 8);
        return IsAbsent(view, member, Times.Max(_options.DropAfter * Math.Pow(2, mistakes - 1), 2 * _majorityStep));
    }

    /// <summary>A view follows one of this tenure. Two that exchange members under writes count as bad
    /// links.</summary>
    public void BeginView(LedView previous, View view)
    {
        if (_options.DropAfter == TimeSpan.Zero || previous.Batches.Last < previous.View.FirstUid) return;
        var admits = view.InSync.Except(previous.View.InSync).Any();
        foreach (var member in previous.Followers.InSync)
        {
            if (!member.HasLeft && view.HasMember(member.Member) && !view.IsInSync(member.Member))
                NoteAbsence(member.Member.Node, isExchange: admits);
        }
    }

    /// <summary>This time has passed since the last call.</summary>
    public void Tick(LedView view, TimeSpan elapsed)
    {
        var (now, held) = (context.Now, view.Followers.HeldByMajority);
        // After a pause of this process, acknowledgements may be waiting for it.
        var wasPaused = elapsed > 0.75 * Times.Max(_options.DropAfter, _options.HeartbeatInterval);
        var step = Times.Min(now - Times.Max(_majority.Since, view.ActiveAt), _options.Window);
        if (held > _majority.Held) _majorityStep = Times.Max(0.75 * _majorityStep, step);
        if (held > _majority.Held || held >= view.Batches.Last) _majority = (held, now);
        while (_turns.TryPeek(out var turn) && (wasPaused || now - turn > Recent)) _turns.Dequeue();
        foreach (var member in view.Followers.All)
        {
            member.BehindSince = wasPaused || member.Contiguous >= held ? null : member.BehindSince ?? now;
            var node = member.Member.Node;
            if (member.Run == 0 || member == view.Followers.Own || !view.View.HasMember(member.Member)) continue;
            if (!_records.TryGetValue(node, out var record) || record.Run != member.Run)
                _records[node] = record = new Record(member.Run, now);
            if (!wasPaused && _options.DropAfter > TimeSpan.Zero) Follow(view, member, record);
        }
    }

    private static TimeSpan TransitTime(LedView view) =>
        TimeSpan.FromMilliseconds(view.Batches.BytesInFlight / LinkRate);

    private bool IsAbsent(LedView view, FollowerProgress member, TimeSpan limit) =>
        member.BehindSince is { } since && member.Round < view.Rounds.CompletedRound
        && context.Now - Times.Max(since, member.HeardAt) >= limit + TransitTime(view)
        && _records.TryGetValue(member.Member.Node, out var record)
        && (record.Progress.Steps >= WarmUpSteps || context.Now - record.Since > Recent);

    private void Follow(LedView view, FollowerProgress member, Record record)
    {
        var (now, node) = (context.Now, member.Member.Node);
        if (member.Contiguous > record.Progress.Held) record.Progress = (member.Contiguous, record.Progress.Steps + 1);
        var isLate = now - member.HeardAt > _options.HeartbeatInterval + _options.DropAfter + TransitTime(view);
        if (isLate || IsHoldingUp(view, member)) record.Absence ??= (member.HeardAt, member.IsInSync);
        if (record.Absence is not var (since, wasInSync) || member.HeardAt == since || IsHoldingUp(view, member))
            return;
        record.Absence = null;
        if (wasInSync && !member.IsInSync && now - since < view.SilenceLimit)
            _mistakesEndAt = Times.Max(now, _mistakesEndAt) + MistakeTime;
        NoteAbsence(node, isExchange: false);
    }

    private void NoteAbsence(NodeId node, bool isExchange)
    {
        var turns = isExchange ? (TurnsOfBadLinks + 1) / 2 : _lastAbsent is { } last && last != node ? 1 : 0;
        for (var i = 0; i < turns; i++) _turns.Enqueue(context.Now);
        _lastAbsent = node;
    }
}
