using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.State;

/// <summary>A state with authentication enabled, in which each principal has a session.</summary>
internal sealed class AccessKit
{
    public static readonly Principal Root = Principal.Named("root"), Ann = Principal.Named("ann");

    private readonly StateKit _kit = new();
    private readonly Dictionary<Principal, long> _sessions = [];
    private long _number;

    /// <param name="permissions">Those of the role app, which the user ann has.</param>
    public AccessKit(params Permission[] permissions)
    {
        _kit.Do(new ChangeAccess(AccessAction.AddUser) { User = "root" });
        _kit.Do(new ChangeAccess(AccessAction.GrantRole) { User = "root", Role = "root" });
        _kit.Do(new ChangeAccess(AccessAction.Enable));
        Assert.True(State.Access.IsEnabled);
        Change(AccessAction.AddUser, "ann");
        Change(AccessAction.AddRole, role: "app");
        Change(AccessAction.GrantRole, "ann", "app");
        foreach (var permission in permissions) Change(AccessAction.GrantPermission, "", "app", permission);
    }

    public KeyValueState State => _kit.State;

    public WriteRequest Last => _kit.Last;

    public static Permission Reads(KeyRange range) => new(PermissionType.Read, range);

    public static Permission Writes(KeyRange range) => new(PermissionType.Write, range);

    public static Permission Owns(string prefix) => new(PermissionType.ReadWrite, KeyRange.Prefix(prefix));

    /// <summary>Applies a request as a replica gets it from its journal.</summary>
    public WriteAnswer Apply(Principal who, WriteRequest request) =>
        _kit.Apply(WriteRequestCodec.Decode(WriteRequestCodec.Stamp(request, who).Encoded));

    public long SessionOf(Principal who) => _sessions.TryGetValue(who, out var session)
        ? session
        : _sessions[who] = Apply(who, WriteRequestCodec.Create(0, 1, 0, [])).Uid;

    public WriteAnswer Do(Principal who, Command command) =>
        Apply(who, WriteRequestCodec.Create(SessionOf(who), ++_number, 0, [], command: command));

    public WriteAnswer Do(Principal who, WriteOperation operation, bool returnPrevious = false) =>
        Apply(who, WriteRequestCodec.Create(SessionOf(who), ++_number, 0, [operation], returnPrevious));

    public WriteAnswer Run(Principal who, params TransactionOperation[] operations) =>
        Do(who, StateKit.Then(operations));

    public AccessError Change(AccessAction action, string user = "", string role = "", Permission? permission = null) =>
        Do(Root, new ChangeAccess(action) { User = user, Role = role, Permission = permission }).Error;
}
