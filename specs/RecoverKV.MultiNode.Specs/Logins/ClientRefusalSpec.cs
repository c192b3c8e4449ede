using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;
using static RecoverKV.MultiNode.Specs.Logins.SecuredCluster;

namespace RecoverKV.MultiNode.Specs.Logins;

/// <summary>Every call of the client turns a refusal into an exception, and does not retry it.</summary>
public sealed class ClientRefusalSpec(SecuredCluster secured) : IClassFixture<SecuredCluster>
{
    private RecoverKvClient Root => secured.Root;

    [Theory]
    [InlineData(null, typeof(AuthenticationFailedException))]
    [InlineData("outsider", typeof(PermissionDeniedException))]
    public async Task Every_kind_of_call_is_refused(string? user, Type expected)
    {
        await using var client =
            await (user is null ? ConnectAsync(secured.Cluster, null) : secured.NewUserAsync(user));
        await using var lease = await Root.GrantLeaseAsync(TestCluster.Timeout);
        await Root.PutAsync("k", "v", new PutOptions { Lease = lease.Id });
        var calls = new Dictionary<string, Func<Task>>
        {
            ["put"] = () => client.PutAsync("k", "w"),
            ["delete"] = () => client.DeleteAsync(KeyRange.All),
            ["get"] = () => client.GetAsync("k"),
            ["stale get"] = () => client.GetStaleAsync("k"),
            ["scan"] = () => client.ScanAsync().GetAsyncEnumerator().MoveNextAsync().AsTask(),
            ["watch"] = () => StartWatchAsync(client, "k"),
            ["keep alive"] = () => client.KeepAliveAsync(lease.Id),
            ["show lease"] = () => client.GetLeaseAsync(lease.Id),
            ["revoke"] = () => client.RevokeLeaseAsync(lease.Id),
            ["lock"] = () => client.LockAsync("k"),
            ["campaign"] = () => client.CampaignAsync("k", "me"),
            ["observe"] = () => client.ObserveAsync("k").GetAsyncEnumerator().MoveNextAsync().AsTask(),
            ["barrier"] = () => client.WaitForAbsenceAsync("k"),
            ["compact"] = () => client.CompactAsync(1),
            ["member"] = () => client.RemoveMemberAsync("n3"),
            ["checkpoint"] = () => client.CheckpointAsync("n1"),
            ["backup"] = () => client.BackupPartAsync("n1", -1, default, default),
            ["stop"] = () => client.StopNodeAsync("n1"),
            ["partition"] = () => client.PartitionAsync("n1", []),
            ["add role"] = () => client.AddRoleAsync("mine"),
            ["list users"] = () => client.ListUsersAsync(),
        };

        foreach (var (name, call) in calls)
        {
            var failure = await Record.ExceptionAsync(call);
            Assert.True(failure?.GetType() == expected, $"{name}: {failure}");
            Assert.NotEqual(AccessError.None, ((NotDoneException)failure!).AccessError);
        }

        Assert.True(await client.IsAuthEnabledAsync());
        Assert.Equal(3, (await client.ListMembersAsync()).Members.Count);
        Assert.Equal(3, (await client.GetStatusAsync()).Nodes.Count);
    }

    [Fact]
    public async Task A_user_with_write_permission_alone_puts_and_deletes_and_learns_no_value()
    {
        await using var client = await secured.NewUserAsync("sensor", PermissionType.Write);
        await Root.PutAsync("sensor/k", "private");

        WriteResult[] results = [await client.PutAsync("sensor/k", "1"), await client.DeleteAsync("sensor/k")];
        await client.PutAsync("sensor/t", "1", new PutOptions { TimeToLive = TestCluster.Timeout });
        await client.DeleteAsync(KeyRange.Prefix("sensor/"));

        Assert.All(results, result => Assert.True(result is { Applied: true, PreviousOmitted: true, Previous: [] }));
        Assert.Empty((await Root.RangeAsync(KeyRange.Prefix("sensor/"))).Items);
    }

    [Fact]
    public async Task A_revoked_permission_ends_the_watches_locks_and_leases_that_need_it_and_no_others()
    {
        await using var client = await secured.NewUserAsync("team");
        await Root.GrantPermissionAsync("team", PermissionType.ReadWrite, KeyRange.Prefix("lent/"));
        await using var watch = await StartWatchAsync(client, "lent/watched");
        await using var held = await Root.LockAsync("lent/lock");
        var waiting = client.LockAsync("lent/lock");
        await using var own = await client.GrantLeaseAsync(TestCluster.Timeout);
        await using var lent = await client.GrantLeaseAsync(TestCluster.Timeout);
        await client.PutAsync("team/k", "v", new PutOptions { Lease = own.Id });
        await client.PutAsync("lent/k", "v", new PutOptions { Lease = lent.Id });
        await Poll.UntilAsync(async () =>
            (await Root.RangeAsync(KeyRange.Prefix("lent/lock/"))).Items.Count == 2);

        await Root.RevokePermissionAsync("team", KeyRange.Prefix("lent/"));
        // Both are due at once, and so are in one request.
        client.Loop.Post(() => Array.ForEach([own, lent], lease => lease.RenewEvery(TimeSpan.FromMilliseconds(1))));

        await Assert.ThrowsAsync<PermissionDeniedException>(() => NextAsync(watch));
        await Assert.ThrowsAsync<PermissionDeniedException>(() => waiting);
        await Poll.UntilAsync(() => lent.Lost.IsCancellationRequested);
        Assert.IsType<PermissionDeniedException>(lent.Refusal);
        Assert.False(own.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Users_and_roles_are_read_back_and_a_refused_change_has_a_reason()
    {
        await AddAsync(Root, "ann", PermissionType.Read);
        string[] many = [.. Enumerable.Range(0, 600).Select(number => $"many-{number:d4}")];
        await Task.WhenAll(many.Select(role => Root.AddRoleAsync(role)));

        Assert.True(await Root.GetUserAsync("ann") is { Name: "ann", Roles: ["ann"], HasPassword: true });
        Assert.Equal([new(PermissionType.Read, KeyRange.Prefix("ann/"))], (await Root.GetRoleAsync("ann")).Permissions);
        Assert.Equal(many, (await Root.ListRolesAsync()).Where(many.Contains));
        (Func<Task> Call, UserManagementError Reason)[] refused =
        [
            (() => Root.AddUserAsync("ann", null), UserManagementError.UserExists),
            (() => Root.GetUserAsync("nobody"), UserManagementError.UserNotFound),
            (() => Root.AddRoleAsync("ann"), UserManagementError.RoleExists),
            (() => Root.DeleteRoleAsync("none"), UserManagementError.RoleNotFound),
            (() => Root.RevokeRoleAsync("ann", many[0]), UserManagementError.RoleNotGranted),
            (() => Root.RevokePermissionAsync("ann", KeyRange.All), UserManagementError.PermissionNotGranted),
            (() => Root.DeleteUserAsync("root"), UserManagementError.RootRequired),
        ];
        foreach (var (call, reason) in refused)
            Assert.Equal(reason, (await Assert.ThrowsAsync<UserManagementException>(call)).Reason);
        await Assert.ThrowsAsync<InvalidRequestException>(() => Root.AddRoleAsync("line\nbreak"));
    }
}
