using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential;

/// <summary>Where RecoverKV differs from the installed etcd, each with its reason. Any other difference is a fault.
/// </summary>
/// <remarks>
/// These requests are never made:
/// <list type="bullet">
/// <item>Negative lease ids, which RecoverKV uses for keys with a TTL and refuses to grant.</item>
/// <item>A compaction to revision 0, which etcd accepts once, and a negative revision in a transaction, which etcd
/// takes for a compacted one although it means the current one in a range request.</item>
/// <item>Ranges of more than twelve keys with a sort target other than the key. etcd's sort is not stable, and
/// RecoverKV puts the lower key first.</item>
/// <item>A limit with such a sort target and no sort order. etcd then sorts only the first keys, and RecoverKV all.
/// </item>
/// <item>Leases whose id the store chooses, and short ones. The ids are arbitrary, and etcd's shortest TTL depends on
/// its election timeout. RecoverKV deletes the keys of leases that expire together in one revision, and etcd in one for
/// each lease.</item>
/// <item>Keys that begin with a zero byte and "grpc-", which RecoverKV spares when it deletes a range.</item>
/// <item>With the state machine only: negative limits and revisions, and ranges that end before they start. The native
/// API refuses them.</item>
/// <item>Empty ranges by users other than root. Whether etcd permits one depends on the shape of its interval tree.
/// </item>
/// <item>Two permissions of a role that begin with the same key. etcd then may add a permission that it should replace.
/// </item>
/// <item>A second login while a user's token is valid. etcd ends only one token when the password changes.</item>
/// <item>A fifth wrong password for a user. After five in a minute, RecoverKV refuses further logins. A repeated one
/// counts again once the user's password has changed.</item>
/// <item>A token from before authentication was disabled and enabled again. RecoverKV still accepts it.</item>
/// <item>A login or a new password for a user without a password. RecoverKV answers the first as it does a wrong
/// password, and makes the change.</item>
/// </list>
/// <see cref="Etcd.ClosedHoles"/> adds the permission checks that the installed etcd lacks.
/// </remarks>
internal static class KnownDifferences
{
    // Behind all keys that are drawn.
    private static readonly Key Behind = new byte[] { 0xFF, 0xFF, 0xFF };

    /// <summary>A put that keeps the value of no key, for a lease that is not there: etcd names the lease, or the key
    /// if the put is within a transaction. The state machine treats a put alone as a transaction.</summary>
    public static bool IsOtherOfTwoMistakes(Request request, Answer etcd, Answer other) =>
        request is Request.Operate { Operation: TransactionOperation.Put { KeepValue: true, Lease: not 0 } }
        && etcd.Refusal == Refusal.LeaseUnknown && other.Refusal == Refusal.KeyUnknown;

    /// <summary>Whether a request may take away the right to a watch of this user. RecoverKV then ends the watch, and
    /// etcd does not.</summary>
    public static bool MayEndWatch(Request request, string? user) => request is Request.Auth { Path: var path }
        && (path is "enable"
            || (user != Request.Root
                && path is "user/delete" or "user/changepw" or "user/revoke" or "role/delete" or "role/grant"
                    or "role/revoke"));

    /// <summary>An old etcd's gateway answers a failed precondition with HTTP status 412, and 3.6 with 400.</summary>
    public static string WithNewStatus(string wire) => wire.Replace("http: 412", "http: 400", StringComparison.Ordinal);

    /// <summary>A range as a transaction may delete it. By its documentation no transaction of etcd may change a key
    /// twice, but it does not notice that where one deletes all keys "from this one on": it takes the sign for that as
    /// the range's end.</summary>
    public static KeyRange WithEnd(KeyRange range) =>
        range.To is null ? KeyRange.Between(new Key(range.From), Behind) : range;

    /// <summary>A watch from the compacted revision, without the keys that this revision deleted, if etcd has left them
    /// out. etcd before 3.4.34 loses those events; 3.6 delivers them.</summary>
    public static Told WithoutLostDeletions(Told other, Told etcd, WatchRequest watch, long compacted)
    {
        IEnumerable<WatchChange> First(Told told) => told.Changes.Where(c => c.Item.ModRevision == compacted);
        // Nested transactions can put a key and delete it. A watch without deletions sees only the put.
        var lost = First(other).Where(c => c.Item.Version == 0 || watch.WithoutDeletes).Select(c => c.Item.Key)
            .Except(First(etcd).Select(c => c.Item.Key)).ToHashSet();
        return other with
        {
            Changes = [.. other.Changes.Where(c => c.Item.ModRevision != compacted || !lost.Contains(c.Item.Key))],
        };
    }

    /// <summary>Two watches without the previous versions that may differ. etcd reads such a version at the revision
    /// before the change, so it has none at the compacted revision, where RecoverKV still has it. If a transaction puts
    /// a key and then deletes it, etcd's API reports the version before the put, and the native API that of the put.
    /// </summary>
    public static (Told Etcd, Told Other) WithoutOtherPrevious(Told etcd, Told other, long compacted, bool atPort)
    {
        var changedTwice = other.Changes.Where(c => !atPort && c.Previous?.ModRevision == c.Item.ModRevision)
            .Select(c => (c.Item.Key, c.Item.ModRevision)).ToHashSet();
        WatchChange Rest(WatchChange change) =>
            change.Item.ModRevision == compacted
            || change.Item.Version == 0 && changedTwice.Contains((change.Item.Key, change.Item.ModRevision))
                ? change with { Previous = null }
                : change;
        return (
            etcd with { Changes = [.. etcd.Changes.Select(Rest)] },
            other with { Changes = [.. other.Changes.Select(Rest)] });
    }
}
