using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: a replicated clock, in milliseconds, from which a new sequencer learns how old each lease is at least. It moves
/// only by <see cref="AdvanceLeaseClock"/> entries, and never faster than real time. Not thread-safe.
/// </summary>
/// <remarks>
/// For example, a key with a TTL of 20 s is written while the clock reads 5,000. The next entry adds at most 1,250, so
/// the key is counted from 6,250. The sequencer fails when the clock reads 14,250. Its successor applied that entry
/// 2 s before it takes over, and advances the clock to 16,250. The key is at least 10 s old, and has 10 s left.
/// </remarks>
/// <param name="leases">The leases.</param>
internal sealed class LeaseClock(LeaseTable leases)
{
    /// <summary>The most that one entry adds, except at a takeover. The meaning of the log depends on it.</summary>
    public const long MaxStep = 1250;

    // A thousand years. Whatever an entry says, the clock does not overflow.
    private const long MaxReading = 1000L * 365 * 24 * 3600 * 1000;

    /// <summary>The reading; 0 until the first entry.</summary>
    public long Reading { get; private set; }

    /// <summary>How many entries this process has applied. It is not part of the state.</summary>
    public long Entries { get; private set; }

    /// <summary>A reading that is not earlier than a grant that is applied now; 0 if the clock has not
    /// started.</summary>
    public long AfterGrant => Reading == 0 ? 0 : Reading + MaxStep;

    /// <summary>Whether a request is an entry of this clock.</summary>
    public static bool IsEntry(WriteRequest? request) =>
        request is { Session: OwnRequests.Session, Command: AdvanceLeaseClock };

    /// <summary>R10: sets the reading of a checkpoint.</summary>
    public void Restore(long reading) => Reading = reading;

    /// <summary>
    /// The age of a lease at a takeover <paramref name="elapsed"/> milliseconds after the last entry.
    /// </summary>
    public long AgeAtTakeover(LeaseRecord lease, long elapsed)
    {
        if (lease.CountedFrom == 0 || lease.CountedFrom > Reading) return 0;
        // A client cannot renew its lease while there is no sequencer, so that time counts only for keys with a TTL.
        return Reading - lease.CountedFrom + (lease.Id < 0 ? elapsed : 0);
    }

    /// <summary>Applies an entry.</summary>
    public void Advance(AdvanceLeaseClock entry)
    {
        var elapsed = Math.Clamp(entry.Elapsed, 0, entry.IsTakeover ? MaxReading : MaxStep);
        var next = Math.Clamp(Reading + elapsed, 1, MaxReading);
        if (entry.IsTakeover)
        {
            foreach (var lease in leases.All)
                leases.CountFrom(lease, next - AgeAtTakeover(lease.Record, next - Reading));
        }

        Reading = next;
        Entries++;
        foreach (var id in entry.Renewed)
            if (leases.Find(id) is { } lease) leases.CountFrom(lease, 0);
    }
}
