using System.Text;
using Google.Protobuf;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Snapshots;
using RecoverKV.Server.Importing;
using static RecoverKV.Specs.Etcd.EtcdClient;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>Nobody gains a right by a move, and the administrator of <c>init</c> gets in after it.</summary>
public sealed class MovedUsersSpec
{
    private long _uid = 100;

    [Fact]
    public void Odd_entries_of_etcd_allow_nothing()
    {
        var users = Import(
            isEnabled: true, [Role(Principal.BackupRole, "a", ""), Role("empty", "", "\0"), Role("a", "", "z")],
            User("root", "root"), User("backup", Principal.BackupRole), User("ranges", "a", "empty"),
            User("unsorted", "root", "a"), (User("alias").Key, User("root", "root").Value));

        foreach (var name in (string[])["backup", "ranges", "unsorted"])
        {
            var rights = users.State.RightsOf(Principal.Named(name))!;
            Assert.Equal((false, 0, 0), (rights.MayBackUp, rights.Readable.Ranges.Count, rights.Writable.Ranges.Count));
        }

        Assert.Null(users.State.RightsOf(Principal.Named("alias")));
        Assert.Equal(6, users.Warnings.Count);
    }

    [Fact]
    public void A_range_without_keys_is_not_exported_as_all_keys()
    {
        var state = AccessState.Empty.With(new RoleEntry(
            5, "r", [new(PermissionType.Read, KeyRange.OfBounds(default, new byte[1])),
                new(PermissionType.Read, KeyRange.Only("k"))]));
        using var file = new MemoryStream();
        var bolt = new BoltWriter(pageBytes: 4096);
        ExportedUsers.Write(bolt, state, null);
        bolt.WriteTo(file);

        var role = new BoltReader(file).Items(EtcdLayout.Roles).Select(
            item => Api.StoredRole.Parser.ParseFrom(item.Value.Span)).Single();
        Assert.Equal(B("k"), role.Permissions.Single().Key);
    }

    [Theory]
    [InlineData(true, "root")]
    [InlineData(false, "root")]
    [InlineData(false, "app")]
    public void The_administrator_gets_in_and_a_later_decision_stays(bool isEnabled, string user)
    {
        var (state, initial) = (Import(isEnabled, [], User(user, "root")).State, new InitialRoot("admin"));

        state = Run(initial, state);

        Assert.True(state.IsEnabled && state.RightsOf(Principal.Named("admin"))!.IsRoot);
        Assert.Null(initial.Warning(state));
        foreach (var action in new[] { AccessAction.Disable, AccessAction.DeleteUser })
        {
            var changed = state;
            Assert.Null(AccessEditor.Apply(ref changed, new(_uid++), new(action) { User = "admin" }));
            Assert.Null(initial.NextStep(changed));
        }
    }

    [Fact]
    public void A_user_of_etcd_with_the_name_of_the_administrator_gains_nothing()
    {
        var users = Import(isEnabled: true, [], User("admin"), User("root", "root"));
        var initial = new InitialRoot("admin");

        var state = Run(initial, users.State);

        Assert.False(state.RightsOf(Principal.Named("admin"))!.IsRoot);
        Assert.Contains("--client root", initial.Warning(state));
        Assert.Contains("init --admin root", users.AuthenticationNote);
    }

    [Fact]
    public void A_store_that_must_stay_open_is_announced()
    {
        var (users, initial) = (Import(isEnabled: false, [], User("root")), new InitialRoot("admin"));

        Assert.Contains("Authentication is disabled", initial.Warning(Run(initial, users.State)));
        Assert.Contains("cannot enable it", users.AuthenticationNote);
    }

    private static (byte[] Key, byte[] Value) User(string name, params string[] roles) => (
        Encoding.UTF8.GetBytes(name), new Api.StoredUser { Name = B(name), Roles = { roles.Select(B) } }.ToByteArray());

    private static (byte[], byte[]) Role(string name, string key, string end) => (
        Encoding.UTF8.GetBytes(name),
        new Api.StoredRole { Name = B(name), Permissions = { new Api.Permission { Key = B(key), RangeEnd = B(end) } } }
            .ToByteArray());

    private static ImportedUsers Import(bool isEnabled, (byte[], byte[])[] roles, params (byte[], byte[])[] users)
    {
        using var file = new MemoryStream();
        var bolt = new BoltWriter(pageBytes: 4096);
        bolt.Add(EtcdLayout.Auth, (EtcdLayout.AuthEnabled, [Convert.ToByte(isEnabled)]));
        bolt.Add(EtcdLayout.Roles, roles);
        bolt.Add(EtcdLayout.Users, users);
        bolt.WriteTo(file);
        var imported = new ImportedUsers();
        imported.Read(new BoltReader(file));
        return imported;
    }

    private AccessState Run(InitialRoot initial, AccessState state)
    {
        while (initial.NextStep(state) is { } step) Assert.Null(AccessEditor.Apply(ref state, new(_uid++), step));
        return state;
    }
}
