using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.AccessKit;

namespace RecoverKV.Specs.State;

/// <summary>R16: how users and roles change, and that they are part of the replicated state.</summary>
public sealed class AccessChangesSpec
{
    private readonly AccessKit _kit = new(Owns("a/"));

    [Fact]
    public void Enabling_needs_the_user_root_with_the_role_root()
    {
        var kit = new StateKit();
        var enable = new ChangeAccess(AccessAction.Enable);
        Assert.Equal(AccessError.RootUserMissing, kit.Do(enable).Error);
        Assert.True(kit.State.Access.IsEmpty);
        kit.Do(new ChangeAccess(AccessAction.AddUser) { User = "root" });
        Assert.Equal(AccessError.RootRoleMissing, kit.Do(enable).Error);
        kit.Put("k", "allowed");
        Assert.Equal("allowed", kit.Value("k"));
    }

    [Fact]
    public void A_failed_change_says_why_and_changes_nothing()
    {
        var before = _kit.State.Access;
        Assert.Equal(AccessError.UserExists, _kit.Change(AccessAction.AddUser, "ann"));
        Assert.Equal(AccessError.UserUnknown, _kit.Change(AccessAction.SetPassword, "bob"));
        Assert.Equal(AccessError.RoleExists, _kit.Change(AccessAction.AddRole, role: "app"));
        Assert.Equal(AccessError.RoleUnknown, _kit.Change(AccessAction.GrantRole, "ann", "other"));
        Assert.Equal(AccessError.RoleNotGranted, _kit.Change(AccessAction.RevokeRole, "ann", "root"));
        Assert.Equal(
            AccessError.PermissionNotGranted, _kit.Change(AccessAction.RevokePermission, "", "app", Owns("a")));
        Assert.Equal(AccessError.RootRequired, _kit.Change(AccessAction.DeleteUser, "root"));
        Assert.Equal(AccessError.RootRequired, _kit.Change(AccessAction.DeleteRole, role: "root"));
        Assert.Equal(AccessError.RootRequired, _kit.Change(AccessAction.RevokeRole, "root", "root"));
        Assert.Equal(AccessError.PermissionDenied, _kit.Do(Ann, new ChangeAccess(AccessAction.Disable)).Error);
        Assert.Same(before, _kit.State.Access);
    }

    [Fact]
    public void A_permission_replaces_the_one_on_the_same_range()
    {
        _kit.Change(AccessAction.GrantPermission, "", "app", Reads(KeyRange.Prefix("a/")));
        Assert.Equal([Reads(KeyRange.Prefix("a/"))], _kit.State.Access.Roles["app"].Permissions);
    }

    [Fact]
    public void A_new_role_of_a_deleted_ones_name_is_not_granted_to_its_users()
    {
        _kit.Change(AccessAction.DeleteRole, role: "app");
        _kit.Change(AccessAction.AddRole, role: "app");
        Assert.Empty(_kit.State.Access.Users["ann"].Roles);
    }

    [Fact]
    public void A_role_and_all_roles_together_are_limited_in_size()
    {
        Permission Large(int i) => Reads(KeyRange.Only($"{i}{new string('k', 15_000)}"));
        Assert.Equal(AccessError.None, _kit.Change(AccessAction.GrantPermission, "", "app", Large(0)));
        Assert.Equal(AccessError.TooLarge, _kit.Change(AccessAction.GrantPermission, "", "app", Large(1)));

        var added = Enumerable.Range(0, 200).TakeWhile(i => _kit.Change(AccessAction.AddRole, role: $"r{i}") == 0
            && _kit.Change(AccessAction.GrantPermission, "", $"r{i}", Large(i)) == 0).Count();
        Assert.InRange(added, 130, 140);
        Assert.Equal(AccessError.None, _kit.Change(AccessAction.DeleteRole, role: "r0"));
    }

    [Theory]
    [InlineData("", 0, "name of a user")]
    [InlineData("a\nb", 0, "control characters")]
    [InlineData("ann", 53, "hash is malformed")]
    public void A_malformed_change_does_not_enter_the_log(string user, int hashBytes, string expected)
    {
        var change = new ChangeAccess(AccessAction.AddUser) { User = user, Hash = new byte[hashBytes] };
        Assert.Contains(expected, RequestLimits.None.Check(WriteRequestCodec.Create(1, 1, 0, [], command: change)));
    }

    [Fact]
    public void A_client_cannot_say_who_sent_its_write() => Assert.Contains(
        "only the sequencer", RequestLimits.None.Check(_kit.Last));

    [Fact]
    public void Long_lists_come_in_pages()
    {
        for (var i = 0; i < 300; i++) _kit.Change(AccessAction.AddRole, role: $"r{i:000}");
        var first = AccessQueries.Answer(_kit.State.Access, Root, new AccessRequest(1, AccessQuestion.Roles));
        var second = AccessQueries.Answer(
            _kit.State.Access, Root, new AccessRequest(2, AccessQuestion.Roles, first.Names[^1]));
        Assert.Equal((true, false), (first.More, second.More));
        Assert.Equal(_kit.State.Access.Roles.Keys, [.. first.Names, .. second.Names]);
    }

    [Fact]
    public void Each_change_is_in_the_digest_and_in_the_next_capture()
    {
        var digests = new HashSet<ulong>();
        Action[] changes =
        [
            () => _kit.SessionOf(Ann),
            () => _kit.Change(AccessAction.GrantPermission, "", "app", Owns("b/")),
            () => _kit.Change(AccessAction.DeleteRole, role: "app"),
            () => _kit.Change(AccessAction.Disable),
        ];
        foreach (var change in changes)
        {
            change();
            Assert.True(digests.Add(_kit.State.Digest));
            var restored = MemoryCheckpoint.Restore(_kit.State.Capture(), new KeyValueState());
            Assert.Equal(_kit.State.Access.Records.Values, restored.Access.Records.Values);
            Assert.True(restored.Sessions.IsOwnedBy(_kit.SessionOf(Ann), restored.Access.Users["ann"].Id));
        }
    }
}
