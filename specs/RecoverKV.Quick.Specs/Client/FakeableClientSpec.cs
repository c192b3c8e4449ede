using System.Reflection;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;

namespace RecoverKV.Specs.Client;

/// <summary>An application's tests can implement <see cref="IRecoverKvClient"/> with public members only.</summary>
public sealed class FakeableClientSpec
{
    [Fact]
    public void Every_type_that_the_interface_returns_has_a_public_constructor()
    {
        var reached = new HashSet<Type>();
        var next = new Stack<Type>(typeof(IRecoverKvClient).GetMethods().Select(m => m.ReturnType));
        while (next.TryPop(out var type))
        {
            foreach (var argument in type.GenericTypeArguments) next.Push(argument);
            if (type.Assembly != typeof(Key).Assembly || type.IsEnum || type.IsInterface) continue;
            if (!reached.Add(type)) continue;
            foreach (var parameter in type.GetConstructors().SelectMany(c => c.GetParameters()))
                next.Push(parameter.ParameterType);
        }

        Assert.Contains(typeof(Leadership), reached);
        Assert.DoesNotContain(reached, type => type.GetConstructors().Length == 0);
    }

    [Fact]
    public void The_interface_has_every_method_of_the_client_but_those_for_administration() => Assert.Equal(
        [
            "AddRoleAsync", "AddUserAsync", "ChangePasswordAsync", "CheckpointAsync", "CompactAsync",
            "CreateSpaceAsync", "DeleteRoleAsync", "DeleteSpaceAsync", "DeleteUserAsync", "DisableAuthAsync",
            "DisposeAsync", "DrainNodeAsync", "EnableAuthAsync", "EraseSpaceAsync", "GetRoleAsync", "GetSpaceAsync",
            "GetUserAsync", "GrantPermissionAsync", "GrantRoleAsync", "IsAuthEnabledAsync", "ListPoolNodesAsync",
            "ListRolesAsync", "ListSpacesAsync", "ListUsersAsync", "MoveSpaceAsync", "PartitionAsync", "RebalanceAsync",
            "RestoreSpaceAsync", "RevokePermissionAsync", "RevokeRoleAsync", "StopNodeAsync", "UndoSpaceAsync",
            "UndrainNodeAsync", "UpdateSpaceAsync",
        ],
        typeof(RecoverKvClient).GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Select(m => m.Name).Except(typeof(IRecoverKvClient).GetMethods().Select(m => m.Name)).Order());

    [Fact]
    public async Task A_fake_controls_its_leases_locks_and_leaderships()
    {
        var calls = new List<string>();
        using var lost = new CancellationTokenSource();
        var lease = new Lease(7, TimeSpan.FromSeconds(3), () => Note("revoke"), lost.Token);
        var leadership = new Leadership(
            new HeldLock("jobs/1", 42, () => Note("release"), lost.Token),
            (value, _) => Note(Encoding.UTF8.GetString(value.Span)).AsTask());

        await leadership.ProclaimAsync("proclaimed");
        await lost.CancelAsync();
        await leadership.DisposeAsync();
        await lease.DisposeAsync();
        await lease.DisposeAsync();

        Assert.Equal(["proclaimed", "release", "revoke"], calls);
        Assert.True(lease is { Id: 7, TimeToLive.Seconds: 3, Lost.IsCancellationRequested: true });
        Assert.True(leadership is { Key: "jobs/1", Token: 42, Lost.IsCancellationRequested: true });
        Assert.True(leadership.IsOwner is { Target: ConditionTarget.CreateRevision, Number: 42 });

        ValueTask Note(string call)
        {
            calls.Add(call);
            return default;
        }
    }
}
