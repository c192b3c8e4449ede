using RecoverKV.Client;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Logins;

public sealed class HistoryAccessSpec(SecuredCluster secured) : IClassFixture<SecuredCluster>
{
    [Fact]
    public async Task A_user_sees_who_changed_its_keys_and_when_and_no_other_keys()
    {
        var (start, own) = (DateTimeOffset.UtcNow, KeyRange.Prefix("ann/"));
        await using var ann = await secured.NewUserAsync("ann");
        await ann.PutAsync("ann/k", "v");
        await secured.Root.PutAsync("a", "v");
        await secured.Root.DeleteAsync(KeyRange.Prefix("a"));

        var history = await ann.GetHistoryAsync(new() { Range = own });

        Assert.Equal(
            ["root +0 -1 ann/k", "ann +1 -0 ann/k"],
            history.Entries.Select(e => $"{e.User} +{e.Created} -{e.Deleted} {e.FirstKey}"));
        var time = history.Entries[0].Time!.Value;
        Assert.InRange(time, start.AddSeconds(-2), DateTimeOffset.UtcNow);
        Assert.Equal(history.Revision, await ann.GetRevisionAtAsync(own, time));
        Assert.Equal("v", (await ann.GetChangesAsync(own, history.Revision).SingleAsync()).Before!.Text);

        await secured.Root.CompactAsync(history.Revision);
        Assert.Equal(time, (await ann.GetHistoryAsync(new() { Range = own })).OldestTime);
        await Assert.ThrowsAsync<CompactedException>(() => ann.GetRevisionAtAsync(own, time.AddSeconds(-1)));
    }

    [Theory]
    [InlineData("reader", PermissionType.Read, "reader")]
    [InlineData("writer", PermissionType.Write, "writer/")]
    public async Task History_needs_the_right_to_read_the_whole_range(string user, PermissionType type, string prefix)
    {
        await using var client = await secured.NewUserAsync(user, type);
        var range = KeyRange.Prefix(prefix);

        await Assert.ThrowsAsync<PermissionDeniedException>(() => client.GetHistoryAsync(new() { Range = range }));
        await Assert.ThrowsAsync<PermissionDeniedException>(() => client.GetChangesAsync(range, 1).AnyAsync().AsTask());
        await Assert.ThrowsAsync<PermissionDeniedException>(() => client.GetRevisionAtAsync(range, default));
    }

    [Theory]
    [InlineData("inside", "inside/", true)]
    [InlineData("outside", "outside", false)]
    public async Task The_command_suggests_only_a_prefix_that_the_user_may_read(string user, string key, bool suggests)
    {
        await SecuredCluster.AddAsync(secured.Root, user);
        await secured.Root.GrantPermissionAsync(user, PermissionType.Read, KeyRange.Only(user));
        await secured.Root.PutAsync($"{user}/k", "v");
        using var terminal = new TestTerminal($"{SecuredCluster.PasswordOf(user)}\n");

        var code = await TestedCli.RunAsync(
            ["history", key, "-c", secured.Cluster.Endpoints[0], "--user", user, "--password-file", "-"],
            terminal.Terminal);

        Assert.Equal((1, suggests), (code, terminal.Error.Contains("add --prefix", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Even_an_empty_range_needs_a_login()
    {
        await using var anonymous = await SecuredCluster.ConnectAsync(secured.Cluster, null);

        await Assert.ThrowsAsync<AuthenticationFailedException>(
            () => anonymous.GetHistoryAsync(new() { Range = KeyRange.Between("a", "a") }));
    }

    [Fact]
    public async Task Both_versions_of_the_largest_keys_and_values_are_read()
    {
        var root = secured.Root;
        var limits = await root.GetLimitsAsync();
        Key[] keys = [new string('x', limits.MaxKeyBytes), new string('y', limits.MaxKeyBytes)];
        var (range, value) = (KeyRange.Between("x", "z"), new byte[limits.MaxValueBytes]);
        foreach (var key in keys.Concat(keys)) await root.PutAsync(key, value);
        var last = (await root.GetHistoryAsync(new() { Range = range })).Entries[0].Revision;

        var changes = await root.History.ChangesAsync(range, last - 2, last, keysOnly: false, default).ToListAsync();

        Assert.Equal(keys, changes.Select(change => change.Key));
        Assert.All(changes, c => Assert.Equal(2 * value.Length, c.Before!.Value.Length + c.After!.Value.Length));
    }
}
