using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>Logs the steps of a replica's recovery: the replay, each gap, and its return to service.</summary>
/// <param name="core">The replica, after the replay.</param>
/// <param name="log">The node's log.</param>
/// <param name="summary">If not null, the default log level shows only this sum of the steps.</param>
internal sealed class RecoveryLog(ReplicaCore core, Action<LoggedEvent> log, RecoverySummary.Space? summary)
{
    // A replica on a bad link recovers again and again. Further gaps need log-level = INFO.
    private const int GapsPerMinute = 10;

    private readonly NodeId _self = core.Options.Self.Node;
    private (TimeSpan Until, int Gaps) _minute = (Times.Never, 0);
    private bool _isRecovering = true, _announcesEnd = summary is null, _endedOutside;

    /// <summary>The replica has read its disk.</summary>
    /// <param name="journal">The path of the journal.</param>
    /// <param name="checkpoint">What it has loaded; null if there was no checkpoint.</param>
    /// <param name="events">How many events it has replayed.</param>
    public void Replayed(string journal, RestoredReplica? checkpoint, long events)
    {
        var at = checkpoint?.Base.Applied ?? Uid.Zero;
        var loaded = at == Uid.Zero ? "has no checkpoint,"
            : $"loaded its checkpoint of {Count(checkpoint!.Keys, "key")} at uid {at},";
        Log(
            LogEvents.JournalReplayed,
            $"{_self} {loaded} and replayed {Count(events, "event")} from SQLite ({journal}); its log reaches uid "
            + $"{core.Contiguous}",
            isAnnounced: summary is null,
            ("checkpointUid", at.Value), ("events", events), ("uid", core.Contiguous.Value));
        summary?.Replayed(hasCheckpoint: at > Uid.Zero, events);
    }

    /// <summary>A peer's checkpoint is installed, and the replica restarts from it.</summary>
    public void Installed(TimeSpan now)
    {
        while (core.TakeFilledGap(evenIfOpen: true) is { } fetched) Filled(now, fetched, "entries from");
        Filled(now, core.CopiedGap!, "the checkpoint of");
    }

    /// <summary>Logs what has happened since the last call.</summary>
    public void Tick(TimeSpan now)
    {
        // A member that is still catching up may serve too. One that is slow stays outside the in-sync set.
        var isOutside = core.IsObserver || core.Exclusion != Exclusion.None;
        var isBack = core.Serves(now) && (isOutside ? core.Gap == 0 : core.Mode(now) == NodeMode.Alive);
        while (core.TakeFilledGap(evenIfOpen: isBack) is { } gap) Filled(now, gap, "entries from");
        if (!isBack || !(_isRecovering || (_endedOutside && !isOutside))) return;
        var role = core.IsSequencer ? "the sequencer" : $"a follower of {core.View.Sequencer}";
        var message = isOutside
            ? $"{_self} has caught up at uid {core.Contiguous}, and serves outside the in-sync set"
            : $"{_self} is in sync at uid {core.Contiguous}, and serves as {role}";
        Log(LogEvents.ReplicaInSync, message, _announcesEnd, ("uid", core.Contiguous.Value));
        (_isRecovering, _endedOutside, _announcesEnd) = (false, isOutside, _announcesEnd && isOutside);
        summary?.End();
    }

    private void Filled(TimeSpan now, FilledGap gap, string source)
    {
        _minute = now < _minute.Until ? (_minute.Until, _minute.Gaps + 1) : (now + TimeSpan.FromMinutes(1), 1);
        var isAnnounced = summary is null && _minute.Gaps <= GapsPerMinute;
        (_isRecovering, _announcesEnd) = (true, _announcesEnd || isAnnounced);
        string[] peers = [.. gap.Peers.Select(peer => peer.Name)];
        var (first, last) = gap.Uids;
        Log(
            LogEvents.GapFilled,
            $"{_self} filled the gap of {(first == last ? $"uid {first}" : $"uids {first} to {last}")} with {source} "
            + string.Join(" and ", peers),
            isAnnounced, ("firstUid", first.Value), ("lastUid", last.Value), ("peers", string.Join(',', peers)));
        summary?.Filled(gap.Uids.Count, peers);
    }

    private void Log(LogEventType type, string message, bool isAnnounced, params (string, object)[] fields) =>
        log(new LoggedEvent(type, message, fields) { IsAnnounced = isAnnounced });

    private static string Count(long count, string noun) => RecoverySummary.Count(count, noun);
}
