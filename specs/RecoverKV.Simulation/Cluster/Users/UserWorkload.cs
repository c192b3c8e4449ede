using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>Draws the requests of users, and the changes of their permissions. Users read any key, but write only keys
/// that no other client does.</summary>
internal sealed class UserWorkload(SimulatedCluster cluster, Prng random)
{
    public static readonly string[] Names = ["ann", "bob"];

    private static readonly string[] Roles = ["r0", "r1", "r2"];
    private static readonly Key[] OwnKeys = ["u0", "u1", "u2", "u3"];

    /// <summary>The changes that enable authentication, in order.</summary>
    public static IEnumerable<ChangeAccess> Setup =>
    [
        .. Names.Append(Principal.Root).Select(name => new ChangeAccess(AccessAction.AddUser) { User = name }),
        new(AccessAction.GrantRole) { User = Principal.Root, Role = Principal.Root },
        new(AccessAction.Enable),
        .. Roles.Select(role => new ChangeAccess(AccessAction.AddRole) { Role = role }),
        new(AccessAction.GrantPermission)
        {
            Role = Roles[0],
            Permission = new Permission(PermissionType.ReadWrite, KeyRange.Prefix("u")),
        },
        .. Names.Select(name => new ChangeAccess(AccessAction.GrantRole) { User = name, Role = Roles[0] }),
    ];

    public ChangeAccess Change()
    {
        var action = random.Below(40) switch
        {
            < 10 => AccessAction.GrantPermission,
            < 14 => AccessAction.RevokePermission,
            < 23 => AccessAction.GrantRole,
            < 28 => AccessAction.RevokeRole,
            < 30 => AccessAction.AddUser,
            < 32 => AccessAction.AddRole,
            < 35 => AccessAction.Enable,
            _ => random.OneOf(
                AccessAction.DeleteUser, AccessAction.DeleteRole, AccessAction.SetPassword, AccessAction.SetPassword,
                AccessAction.Disable),
        };
        var type = random.OneOf(PermissionType.Read, PermissionType.Write, PermissionType.ReadWrite);
        return new ChangeAccess(action)
        {
            User = random.Pick(Names),
            Role = random.Pick(Roles),
            Permission = action >= AccessAction.GrantPermission ? new Permission(type, Range()) : null,
        };
    }

    public Key AnyKey() => random.Chance(0.7) ? random.Pick(OwnKeys) : Values.Key(random.Below(2));

    public KeyRange Range() => random.Chance(0.7)
        ? OwnRange()
        : random.OneOf(KeyRange.All, KeyRange.Prefix("k"), KeyRange.Between("u1", null));

    /// <summary>A lease that exists, if there is one.</summary>
    public long Lease() => cluster.Committed.State.Leases.Keys.Where(id => id > 0).ToList() is [_, ..] all
        ? random.Pick(all)
        : 1;

    public WriteRequest Write(long session, long number, long lowWater) => random.Below(10) switch
    {
        < 4 => WriteRequestCodec.Create(session, number, lowWater, [Operation()], random.Chance(0.5)),
        < 9 => WriteRequestCodec.Create(session, number, lowWater, [], command: Transaction(nests: true)),
        _ => WriteRequestCodec.Create(session, number, lowWater, [], command: new GrantLease(0, 500)),
    };

    private KeyRange OwnRange() => random.Below(4) switch
    {
        0 => KeyRange.Prefix("u"),
        1 => random.OneOf(KeyRange.Between("u", "u2"), KeyRange.Between("u2", "v")),
        _ => KeyRange.Only(random.Pick(OwnKeys)),
    };

    private WriteOperation Operation() => random.Below(4) switch
    {
        0 => new(OperationKind.Delete, random.Pick(OwnKeys), default),
        1 => new(OperationKind.Check, AnyKey(), default, 0),
        _ => new(OperationKind.Put, random.Pick(OwnKeys), Values.Of(0), random.Chance(0.2) ? 0 : null),
    };

    private Transaction Transaction(bool nests) => new(
        random.Chance(0.4) ? [Condition.Exists(AnyKey())] : [], [Step(nests)], random.Chance(0.3) ? [Step(nests)] : []);

    private TransactionOperation Step(bool nests) => random.Below(nests ? 8 : 7) switch
    {
        < 3 => new TransactionOperation.Put(
            random.Pick(OwnKeys), Values.Of(0), random.Chance(0.4) ? Lease() : 0, ReturnPrevious: random.Chance(0.5)),
        3 => new TransactionOperation.Delete(OwnRange(), random.Chance(0.5)),
        < 7 => new TransactionOperation.Read(new RangeQuery { Range = Range() }),
        _ => new TransactionOperation.Nested(Transaction(nests: false)),
    };
}
