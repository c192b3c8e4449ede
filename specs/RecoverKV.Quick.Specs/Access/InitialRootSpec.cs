using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Access;

public sealed class InitialRootSpec
{
    private AccessState _state = AccessState.Empty;
    private long _uid = 10;

    [Theory]
    [InlineData("admin", 5)]
    [InlineData("root", 3)]
    public void Steps_that_several_nodes_repeat_end_with_an_administrator(string name, int expected)
    {
        var steps = 0;
        for (; new InitialRoot(name).NextStep(_state) is { } step; steps++) Apply(step, step);

        Assert.Equal((expected, true), (steps, _state.IsEnabled));
        Assert.Equal(["root"], _state.Users[name].Roles);
        Assert.All(_state.Users.Values, user => Assert.True(user.Hash.IsEmpty));
    }

    [Fact]
    public void A_later_decision_is_not_undone()
    {
        var initial = new InitialRoot("admin");
        while (initial.NextStep(_state) is { } step) Apply(step);

        foreach (var change in new ChangeAccess[]
        {
            new(AccessAction.Disable), new(AccessAction.DeleteUser) { User = "admin" },
            new(AccessAction.DeleteUser) { User = "root" },
        })
        {
            Apply(change);
            Assert.Null(initial.NextStep(_state));
        }
    }

    [Fact]
    public void A_cluster_with_other_users_is_left_alone()
    {
        Apply(new ChangeAccess(AccessAction.AddUser) { User = "app" });
        Assert.Null(new InitialRoot("admin").NextStep(_state));
    }

    [Fact]
    public void Only_a_cluster_that_stays_open_gets_a_warning()
    {
        var initial = new InitialRoot("admin");
        for (; initial.NextStep(_state) is { } step; Apply(step)) Assert.Null(initial.Warning(_state));
        Assert.Null(initial.Warning(_state));

        _state = AccessState.Empty;
        Apply(new ChangeAccess(AccessAction.AddRole) { Role = "reader" });
        Assert.Contains("Authentication is disabled", initial.Warning(_state));
    }

    [Fact]
    public void The_setting_needs_TLS()
    {
        var refusal = Assert.Throws<InvalidSettingsException>(() => NodeSettings.FromText(
            """recoverkv { node = a, members = ["a@127.0.0.1:1"], data = d, auth.initial-root = admin }"""));
        Assert.Contains("auth.initial-root is \"admin\": it needs recoverkv.tls.mode = on", refusal.Message);
    }

    private void Apply(params ChangeAccess[] changes)
    {
        foreach (var change in changes) AccessEditor.Apply(ref _state, new Uid(++_uid), change);
    }
}
