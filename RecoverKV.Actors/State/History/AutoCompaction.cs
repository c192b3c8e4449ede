using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R13: decides when key history is compacted. The leading node proposes each compaction as a request, so all
/// replicas compact at the same uid and none consults a clock. Not thread-safe.</summary>
/// <param name="state">The state.</param>
/// <param name="requests">Creates the requests.</param>
/// <param name="keepFor">For how long history is kept, unless it is larger than <paramref name="maxBytes"/>;
/// <see cref="TimeSpan.MaxValue"/> leaves compaction to the clients.</param>
/// <param name="maxBytes">The approximate size limit of the key history.</param>
internal sealed class AutoCompaction(KeyValueState state, OwnRequests requests, TimeSpan keepFor, long maxBytes)
{
    // History that is too large is cut to this share of the limit, so that the next cut does not follow at once.
    private const int CutToPercent = 75;

    // How often the revision is noted within the time for which history is kept.
    private const int MarksPerPeriod = 8;

    // A smaller last revision is kept, so that an idle cluster normally stays at its revision.
    private const long LargeRevisionBytes = 4 * 1024 * 1024;

    // Time for watchers to receive a large revision, and for etcd's API to read the values that it replaced.
    private static readonly TimeSpan LargeRevisionGrace = TimeSpan.FromSeconds(10);

    // A proposal can be lost with a view.
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    // Time for a replica to apply a compaction, and to report whether it was enough.
    private static readonly TimeSpan HalveEvery = TimeSpan.FromMilliseconds(250);

    // A new sequencer compacts nothing for its age before this, so that a short history never depends on wall clocks.
    private static readonly TimeSpan TrustStampsAfter = TimeSpan.FromMinutes(5);

    private readonly Queue<(TimeSpan At, long Revision)> _marks = new();
    private (TimeSpan RetryAt, long Revision) _proposed;
    private (long Revision, TimeSpan Since, TimeSpan RetryAt) _largeRevision;
    private (TimeSpan NextAt, long Revision) _halved = (TimeSpan.MinValue, 0);
    private TimeSpan _noGraceUntil;

    // The state at the last tick without a paused request, and the revision before the latest jump in size.
    private (long Revision, long Bytes) _previous;
    private (long Revision, long MaxBytes, TimeSpan Until) _beforeJump;

    /// <summary>Whether the state comes from a version without key history, and the log has yet to say where that
    /// begins.</summary>
    public bool LacksHistory => state.LacksHistory;

    /// <summary>This node begins to lead. Only the stamps say how old the revisions are.</summary>
    public void Begin(TimeSpan now, uint? unixSeconds)
    {
        _marks.Clear();
        _previous = (state.Revision, state.History.KeptBytes);
        if (unixSeconds is not { } time || keepFor == TimeSpan.MaxValue || keepFor <= TrustStampsAfter) return;
        for (var i = MarksPerPeriod; i > 0; i--)
        {
            var age = (keepFor - TrustStampsAfter) / MarksPerPeriod * i;
            _marks.Enqueue((now - age, state.RevisionAt(time - (long)Math.Ceiling(age.TotalSeconds) - 1).Low));
        }
    }

    /// <summary>A write waits for the space of the history, so a large revision is not kept for its readers.</summary>
    public void EndGrace(TimeSpan now) => _noGraceUntil = now + RetryAfter;

    /// <summary>A node lacks the memory for the history, so its older half is to be compacted.</summary>
    public void Halve(TimeSpan now)
    {
        if (now < _halved.NextAt || state.History.KeptBytes == 0) return;
        _halved = (now + HalveEvery, state.History.RevisionWithin(state.History.KeptBytes / 2));
    }

    /// <summary>Frees some memory of compacted history, on any replica. Changes nothing that can be read.</summary>
    public void Sweep() => state.Sweep();

    /// <summary>Adds the requests that should be proposed now.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="isCaughtUp">Whether all requests of earlier views are applied.</param>
    /// <param name="isDiskFull">Whether an in-sync member's disk is full; no history is kept then.</param>
    /// <param name="proposals">Receives the requests.</param>
    public void Propose(TimeSpan now, bool isCaughtUp, bool isDiskFull, List<WriteRequest> proposals)
    {
        var revision = state.Revision;
        if (_marks.Count == 0 || now - _marks.Last().At >= keepFor / MarksPerPeriod) _marks.Enqueue((now, revision));
        if (state.LacksHistory && isCaughtUp && now >= _proposed.RetryAt) Compact(revision);
        if (IsLargeLastRevisionDue(now))
        {
            proposals.Add(requests.EmptyRevision());
            proposals.Add(requests.Of(new Compact(revision + 1)));
        }

        var to = FirstRevisionToKeep(now, isDiskFull);
        if (to > state.Compacted && (now >= _proposed.RetryAt || to > _proposed.Revision)) Compact(to);

        void Compact(long first)
        {
            _proposed = (now + RetryAfter, first);
            proposals.Add(requests.Of(new Compact(first)));
        }
    }

    // Compaction keeps the changes of the revision that it compacts to. If a large deletion is the last write, the
    // deleted values would stay in memory and in every checkpoint until the next one. An empty revision frees them.
    private bool IsLargeLastRevisionDue(TimeSpan now)
    {
        var revision = state.Revision;
        if (state.IsPaused || state.Compacted != revision || state.History.KeptBytes < LargeRevisionBytes) return false;
        if (keepFor == TimeSpan.MaxValue && state.History.KeptBytes <= maxBytes) return false;
        if (_largeRevision.Revision != revision) _largeRevision = (revision, now, now);
        var isDue = now - _largeRevision.Since >= LargeRevisionGrace || now < _noGraceUntil;
        if (!isDue || now < _largeRevision.RetryAt) return false;
        _largeRevision = (revision, now, now + RetryAfter);
        return true;
    }

    // One revision can exceed the size limit by itself. The revision before it then stays readable for a moment, for
    // watchers, unless later writes fill the limit once more.
    private long SparedRevision(TimeSpan now)
    {
        var bytes = state.History.KeptBytes;
        if (!state.IsPaused)
        {
            if (now >= _beforeJump.Until && bytes - _previous.Bytes >= Math.Max(LargeRevisionBytes, maxBytes / 4))
                _beforeJump = (_previous.Revision, bytes + maxBytes, now + LargeRevisionGrace);
            _previous = (state.Revision, bytes);
        }

        var isSpared = now < _beforeJump.Until && bytes <= _beforeJump.MaxBytes && now >= _noGraceUntil;
        return isSpared ? _beforeJump.Revision : long.MaxValue;
    }

    private long FirstRevisionToKeep(TimeSpan now, bool isDiskFull)
    {
        var (history, spared) = (state.History, SparedRevision(now));
        var first = Math.Max(state.Compacted, _halved.Revision);
        while (_marks.TryPeek(out var mark) && now - mark.At >= keepFor)
        {
            first = Math.Max(first, mark.Revision);
            if (_marks.Count == 1) break;
            _marks.Dequeue();
        }

        first = isDiskFull ? state.Revision : Math.Max(first, Math.Min(FirstWithinSize(), spared));
        return history.KeptBytes == 0 ? state.Compacted : Math.Min(first, state.Revision);
    }

    private long FirstWithinSize()
    {
        var limit = maxBytes - Math.Min(state.History.Stamps.Bytes, maxBytes / 2);
        return state.History.KeptBytes <= limit ? 0 : state.History.RevisionWithin(limit / 100 * CutToPercent);
    }
}
