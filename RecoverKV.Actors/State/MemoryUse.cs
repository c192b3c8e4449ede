namespace RecoverKV.Actors.State;

/// <summary>What a replica holds in memory, in bytes. All but <see cref="Data"/> are upper estimates of the
/// heap.</summary>
/// <param name="Data">Its keys, values and leases, as its quota counts them.</param>
/// <param name="History">Its key history.</param>
/// <param name="Log">Its log entries.</param>
internal readonly record struct MemoryUse(long Data, long History = 0, long Log = 0)
{
    /// <summary>Its keys, values, leases and users, with their indexes and garbage.</summary>
    public long HeldData { get; init; } = Data;

    /// <summary>The memory in which all of those can be overwritten and deleted.</summary>
    public long NeededData { get; init; } = Data;

    /// <summary>Its sessions, and their results for retries.</summary>
    public long Results { get; init; }

    /// <summary>Its watches.</summary>
    public long Watches { get; init; }

    /// <summary>The reads and writes that wait, and what waits for a checkpoint. It drains while writes wait.</summary>
    public long Queues { get; init; }

    /// <summary>The part of the data that is a peer's state, which it is receiving.</summary>
    public long Incoming { get; private init; }

    /// <summary>The key history that is kept; 0 if no compaction can shorten it.</summary>
    public long Compactable { get; init; }

    /// <summary>Whether it is in-sync, so that the sequencer refuses the writes that it has no memory for.</summary>
    public bool IsInSync { get; init; }

    /// <summary>What a restart loads again.</summary>
    public long Stored => Math.Min(HeldData, NeededData) + History + Results + Log;

    /// <summary>Adds a state that is being received.</summary>
    public MemoryUse Receiving(long bytes) => Plus(new(bytes) { Incoming = bytes });

    /// <summary>Adds another one, or subtracts it if the sign is -1.</summary>
    public MemoryUse Plus(MemoryUse other, int sign = 1) => this with
    {
        Data = Data + sign * other.Data,
        HeldData = HeldData + sign * other.HeldData,
        NeededData = NeededData + sign * other.NeededData,
        Incoming = Incoming + sign * other.Incoming,
        History = History + sign * other.History,
        Compactable = Compactable + sign * other.Compactable,
        Results = Results + sign * other.Results,
        Log = Log + sign * other.Log,
        Watches = Watches + sign * other.Watches,
        Queues = Queues + sign * other.Queues,
    };

    /// <summary>What a state holds.</summary>
    public static MemoryUse Of(KeyValueState state)
    {
        var (keys, history) = (state.Keys.Keys, state.History);
        var others = state.Leases.HeldBytes + state.Access.HeldBytes;
        return new MemoryUse(state.Bytes, history.HeldBytes)
        {
            HeldData = keys.HeldBytes + others + state.Keys.Captured.HeldBytes,
            NeededData = keys.NeededBytes + others,
            Results = state.Sessions.HeldBytes,
            // A large delete is kept with its tombstones. Those of compacted changes are only gone after the sweep.
            Compactable = state.Compacted == state.Revision ? 0
                : history.KeptBytes + (history.IsSwept ? state.Keys.HistoryBytes - history.Bytes : 0),
        };
    }
}
