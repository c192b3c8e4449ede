using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// Checks a peer message before any rule sees it: numbers are in range, and ranges and batches are in order. The rules
/// rely on this and do not check for overflow. An epoch or uid that is further ahead than any cluster can have advanced
/// is rejected too, because promising or committing it could not be undone.
/// </summary>
/// <param name="known">The highest epoch that this replica has promised.</param>
/// <param name="held">The highest uid that it knows of.</param>
internal readonly struct MessageValidator(Epoch known, Uid held)
{
    /// <summary>So many views are not made while a replica is away: one each millisecond for seven weeks.</summary>
    public const long EpochsAhead = 1L << 32;

    /// <summary>Nor so many uids given or skipped by restores: a million each second for seventy years. The id of a
    /// key's own lease, which is a multiple of a uid, fits up to here.</summary>
    public const long UidsAhead = 1L << 51;

    /// <summary>Uids, epochs and rounds are below this, and so far from the end of their type that no sum of two
    /// overflows.</summary>
    public const long Most = 1L << 61;

    private static readonly TimeSpan LongestTime = TimeSpan.FromDays(365 * 1000);

    /// <summary>Whether the message is one that a replica could have sent.</summary>
    public bool Check(PeerMessage message) => Is(message.Epoch) && message switch
    {
        Canvass m => Is(m.Handover) && Is(m.View),
        CanvassReply m => Is(m.Promised),
        RequestPromise m => Is(m.Handover),
        Promise m => Is(m.View) && Is(m.Contiguous) && Is(m.Committed) && m.Leases.All(l => IsDelay(l.Left)),
        Refuse m => Is(m.Promised),
        Synchronize m => Is(m.Base) && Is(m.Target),
        Synchronized m => Is(m.Contiguous),
        InstallView m => Is(m.View),
        TailLost m => Is(m.Vouched),
        Append m => Is(m.Batch) && Is(m.Committed),
        Appended m => Is(m.Contiguous) && Is(m.Highest),
        Commit m => Is(m.Committed),
        Heartbeat m => Is(m.Round) && Is(m.Committed) && Is(m.LeaseFrom) && Is(m.Agreed) && IsDelay(m.Rest),
        HeartbeatAck m => Is(m.Round) && Is(m.Clock) && Is(m.Contiguous) && Is(m.Highest) && Is(m.Mark)
            && Is(m.LeadCost),
        Confirm m => Is(m.Clock) && IsDelay(m.Lease),
        ReadIndexReply m => Is(m.Index),
        ConfirmReply m => Is(m.Clock) && IsDelay(m.Lease),
        ProbeReply m => Is(m.Clock) && IsDelay(m.Sync) && IsDelay(m.Pause),
        Forward m => m.Request is ForwardedWrites or Forwarded { Message: LeaseRequest },
        Fetch m => Is(m.Range) && m.MaxBytes >= 0,
        Compacted m => Is(m.Checkpoint),
        FetchState m => Is(m.At) && m.After is null or { Answers: >= 0 } && m.MaxBytes >= 0
            && m.Taken is null or >= 0,
        StatePage m => m.Chunk is null || Is(m.Chunk.Totals),
        FetchHistory m => Is(m.Applied) && Is(m.UpTo) && Is(m.Offset) && m.MaxBytes >= 0,
        Entries m => m.Batches.Length <= Batch.MostRequests && All(m.Batches),
        _ => true,
    };

    private bool Is(DataMark mark) => Is(mark.At) && Is(mark.Round);

    private static bool Is(StateTotals totals) =>
        Is(totals.Revision) && Is(totals.Keys) && Is(totals.Sessions) && Is(totals.SessionBytes)
        && totals.Compacted > long.MinValue && Is(Math.Abs(totals.Compacted)) && Is(totals.Leases)
        && Is(totals.FirstChange) && Is(totals.LastChange) && Is(totals.LeaseClock) && Is(totals.Access);

    private static bool Is(long number) => number is >= 0 and <= Most;

    private bool Is(Epoch epoch) => Is(epoch.Value) && epoch.Value - known.Value <= EpochsAhead;

    private bool Is(Uid uid) => Is(uid.Value) && uid.Value - held.Value <= UidsAhead;

    private static bool Is(TimeSpan time) => time >= -LongestTime && time <= LongestTime;

    private static bool IsDelay(TimeSpan time) => time >= TimeSpan.Zero && time <= LongestTime / 1000;

    private bool Is(UidRange range) => range.First.Value >= 1 && range.First <= range.Last && Is(range.Last);

    private bool All(Batch[] batches)
    {
        foreach (var batch in batches)
            if (!Is(batch)) return false;
        return true;
    }

    private bool Is(Batch batch)
    {
        if (!Is(batch.Epoch) || batch.First.Value < 1 || !Is(batch.First)) return false;
        if (batch.Requests.Count is 0 or > Batch.MostRequests) return false;
        foreach (var request in batch.Requests.Items())
            if (request.Encoded.IsEmpty) return false;
        return true;
    }

    private bool Is(Roster roster) =>
        Is(roster.Version) && Is(roster.BasedOn) && roster is { HasLimits: false } or
        { MaxKeyBytes: > 0 and <= RequestLimits.LongestKey, MaxValueBytes: > 0 and <= ClientLimits.FrameBytesMost };

    // Who is where in it is for the rules to judge.
    private bool Is(View view)
    {
        if (!Is(view.Epoch) || !Is(view.FirstUid) || !Is(view.TrimmedAt)) return false;
        if (view.Lease < TimeSpan.Zero || !Is(view.Lease) || view.FrameSize < 0) return false;
        if (view.Roster is { } roster && !Is(roster)) return false;
        for (var i = 0; i < view.History.Length; i++)
        {
            if (!Is(view.History[i].Epoch) || !Is(view.History[i].FirstUid)) return false;
            if (i > 0 && view.History[i].FirstUid <= view.History[i - 1].FirstUid) return false;
        }

        return true;
    }
}
