namespace RecoverKV.Actors.State;

/// <summary>R16: whether a principal may use all keys that are attached to a lease. It may if there are none, or if the
/// lease does not exist. Not thread-safe.</summary>
/// <param name="leases">The leases.</param>
/// <param name="keys">The keys.</param>
internal sealed class LeasedKeys(LeaseTable leases, KeySpace keys)
{
    public bool AreReadable(long id, Rights rights) =>
        leases.Find(id) is not { } lease || AreIn(lease, rights.Readable);

    /// <summary>Each put with a lease and each keep-alive asks this, so a positive result is remembered.</summary>
    public bool AreWritable(long id, Rights rights)
    {
        if (leases.Find(id) is not { } lease || lease.WritableBy == rights) return true;
        if (!AreIn(lease, rights.Writable)) return false;
        lease.WritableBy = rights;
        return true;
    }

    private bool AreIn(Lease lease, RangeSet allowed) =>
        lease.Slots is not { } slots || allowed.IsAll || slots.All(slot => allowed.Contains(keys.Keys.Key(slot).Span));
}
