namespace RecoverKV.Client.Contracts;

/// <summary>The state of a lease, as known to the sequencer (leader).</summary>
/// <param name="Lease">The id of the lease.</param>
/// <param name="TimeToLive">How long the lease lasts without being renewed, in milliseconds. It is 0 if the lease does
/// not exist.</param>
/// <param name="Left">The time until the lease expires, in milliseconds.</param>
/// <param name="Keys">The keys attached to the lease, in key order, if they were requested.</param>
/// <param name="MoreKeys">Whether the lease has more keys than fit into the response.</param>
public sealed record LeaseState(
    long Lease, long TimeToLive, long Left, IReadOnlyList<Key> Keys, bool MoreKeys = false);
