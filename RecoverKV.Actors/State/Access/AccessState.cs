using System.Collections.Concurrent;
using System.Collections.Immutable;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R16: the users and roles at one uid. It is immutable, so checkpoints, the sequencer and logins on other
/// threads can use it while the replica goes on.</summary>
internal sealed class AccessState
{
    /// <summary>The limit of all records together.</summary>
    public const long MaxBytes = 4 * 1024 * 1024;

    /// <summary>The <see cref="Revision"/> of users and roles that come from etcd and are unchanged since. No number of
    /// changes reaches it.</summary>
    public const long ImportedRevision = 1_000_000_000_000;

    /// <summary>The lowest id of a user or role from etcd. No write has such a uid.</summary>
    public const long FirstImportedId = 1L << 62;

    // The heap of about a hundred users, which even a full store can add.
    private const long BesideQuota = 128 * 1024;

    private static readonly ImmutableSortedDictionary<string, UserEntry> NoUsers =
        ImmutableSortedDictionary.Create<string, UserEntry>(StringComparer.Ordinal);

    private static readonly ImmutableSortedDictionary<string, RoleEntry> NoRoles =
        ImmutableSortedDictionary.Create<string, RoleEntry>(StringComparer.Ordinal);

    private readonly Contents _contents;
    private ConcurrentDictionary<string, Rights>? _rights;

    // Requests come in runs of one principal.
    private Resolved? _last;

    private AccessState(Contents contents) => _contents = contents;

    private sealed record Resolved(Principal? Principal, Rights? Rights);

    private readonly record struct Contents(
        AccessSwitch Switch, ImmutableSortedDictionary<string, UserEntry> Users,
        ImmutableSortedDictionary<string, RoleEntry> Roles, ImmutableSortedDictionary<long, AccessRecord> Records,
        ulong Digest, long Bytes);

    /// <summary>The state of a cluster whose users and roles have never been changed.</summary>
    public static AccessState Empty { get; } = new(new Contents(
        new AccessSwitch(false, 1), NoUsers, NoRoles, ImmutableSortedDictionary<long, AccessRecord>.Empty, 0, 0));

    /// <summary>Whether nothing has been changed yet. After the first change all members support users.</summary>
    public bool IsEmpty => Revision == 1;

    /// <summary>Whether authentication is enabled.</summary>
    public bool IsEnabled => _contents.Switch.IsEnabled;

    /// <inheritdoc cref="AccessSwitch.Revision"/>
    public long Revision => _contents.Switch.Revision;

    /// <summary>An upper estimate of the heap that it takes, with the decoded permissions.</summary>
    public long HeldBytes => HeapOf(_contents.Bytes, _contents.Records.Count);

    /// <summary>The part of it that counts toward the memory quota.</summary>
    public long QuotaBytes => Math.Max(0, HeldBytes - BesideQuota);

    /// <summary>The users by their names.</summary>
    public ImmutableSortedDictionary<string, UserEntry> Users => _contents.Users;

    /// <summary>The roles by their names.</summary>
    public ImmutableSortedDictionary<string, RoleEntry> Roles => _contents.Roles;

    /// <summary>All entries in their checkpoint format, by id.</summary>
    public ImmutableSortedDictionary<long, AccessRecord> Records => _contents.Records;

    /// <summary>What it adds to the digest of the state.</summary>
    public ulong Digest => _contents.Digest;

    /// <summary>The size of all records.</summary>
    public long Bytes => _contents.Bytes;

    /// <summary>By how much a request can grow <see cref="QuotaBytes"/> at most. The reset of root's password needs no
    /// space.</summary>
    public long SpaceFor(WriteRequest request)
    {
        if (request.Command is not ChangeAccess change) return 0;
        var adds = change.Action is AccessAction.AddUser or AccessAction.AddRole or AccessAction.GrantPermission
            || change is { Action: AccessAction.GrantRole, Role: not Principal.Root };
        var most = HeapOf(request.Encoded.Length + 16, 1);
        return adds && HeldBytes + most > BesideQuota ? most : 0;
    }

    /// <summary>Returns a copy with this record, which replaces any record with the same id.</summary>
    /// <exception cref="FormatException">The record is malformed.</exception>
    public AccessState With(AccessRecord record)
    {
        var contents = WithoutRecord(record.Id);
        contents = contents with
        {
            Records = contents.Records.Add(record.Id, record),
            Digest = contents.Digest + record.Digest,
            Bytes = contents.Bytes + record.Bytes.Length,
        };
        return new AccessState(record.Decode() switch
        {
            UserEntry user => contents with { Users = Users.SetItem(user.Name, user) },
            RoleEntry role => contents with { Roles = Roles.SetItem(role.Name, role) },
            var other => contents with { Switch = (AccessSwitch)other },
        });
    }

    /// <summary>Returns a copy with this entry, which replaces any entry with the same id.</summary>
    public AccessState With(AccessEntry entry) => With(AccessRecord.Of(entry));

    /// <summary>Returns a copy for a state at an earlier uid, whose next writes must not repeat an id.</summary>
    public AccessState After(Uid uid)
    {
        var (state, spare) = (Empty, FirstImportedId / 2);
        foreach (var entry in Records.Values.Select(record => record.Decode()))
        {
            while (Records.ContainsKey(spare) || state.Records.ContainsKey(spare)) spare++;
            var isAhead = entry is not AccessSwitch && entry.Id > uid.Value && entry.Id < FirstImportedId / 2;
            state = state.With(isAhead ? entry with { Id = spare } : entry);
        }

        return state;
    }

    /// <summary>Returns a copy without this user.</summary>
    public AccessState Without(UserEntry user) => new(WithoutRecord(user.Id) with { Users = Users.Remove(user.Name) });

    /// <summary>Returns a copy without this role, which no user may have.</summary>
    public AccessState Without(RoleEntry role) => new(WithoutRecord(role.Id) with { Roles = Roles.Remove(role.Name) });

    /// <summary>A principal's rights while authentication is enabled; null if it is not a current user.</summary>
    public Rights? RightsOf(Principal? principal) =>
        (_last is { } last && ReferenceEquals(last.Principal, principal)
            ? last
            : _last = new Resolved(principal, Resolve(principal))).Rights;

    private static long HeapOf(long bytes, int records) => 8 * bytes + 512L * records;

    private Rights? Resolve(Principal? principal)
    {
        if (principal is null or { Kind: PrincipalKind.Anonymous }) return null;
        if (principal.Kind == PrincipalKind.Node) return Rights.OfNode;
        var cache = _rights ??= new ConcurrentDictionary<string, Rights>(1, 4, StringComparer.Ordinal);
        if (!cache.TryGetValue(principal.Name, out var rights))
        {
            if (!Users.TryGetValue(principal.Name, out var user)) return null;
            rights = cache.GetOrAdd(user.Name, new Rights(user, user.Roles.Select(Roles.GetValueOrDefault)));
        }

        if (principal.Login != 0 && principal.Login != rights.User!.Login) return null;
        return principal.Kind == PrincipalKind.GrpcEndpoint ? rights.WithReservedKeys : rights;
    }

    private Contents WithoutRecord(long id) => Records.TryGetValue(id, out var old)
        ? _contents with
        {
            Records = Records.Remove(id),
            Digest = Digest - old.Digest,
            Bytes = Bytes - old.Bytes.Length,
        }
        : _contents;
}
