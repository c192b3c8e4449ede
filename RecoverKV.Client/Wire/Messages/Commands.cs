namespace RecoverKV.Client.Contracts;

/// <summary>Makes a lease.</summary>
/// <param name="Lease">Its id, which no other one may have; 0: the uid of this write.</param>
/// <param name="TimeToLive">For how long it lives without being kept alive, in milliseconds.</param>
internal sealed record GrantLease(long Lease, long TimeToLive) : Command;

/// <summary>Ends a lease, and deletes its keys.</summary>
/// <param name="Lease">Its id.</param>
/// <param name="Granted">The uid of its grant, as an id may be used again; 0: whichever has the id.</param>
internal sealed record RevokeLease(long Lease, long Granted = 0) : Command;

/// <summary>History below this revision is given up: what there was in it, and since, can still be read.</summary>
internal sealed record Compact(long Revision) : Command;

/// <summary>The sequencer says that these leases were not kept alive. No client can.</summary>
/// <param name="Leases">Each with the uid of its grant, as an id may be used again.</param>
internal sealed record EndLeases(IReadOnlyList<(long Lease, long Granted)> Leases) : Command;

/// <summary>The sequencer records how much time has passed for leases. No client can send it.</summary>
/// <param name="Elapsed">The time since the previous command of this kind, in milliseconds.</param>
/// <param name="IsTakeover">Whether it is the first one of a new sequencer.</param>
/// <param name="Renewed">The leases that the sequencer may renew from now on without further log entries.</param>
internal sealed record AdvanceLeaseClock(long Elapsed, bool IsTakeover, IReadOnlyList<long> Renewed) : Command;
