using RecoverKV.Client;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Reverts;

public sealed class DryRunVerdictSpec
{
    private const string Load = "load - --format tsv";

    [Fact]
    public async Task A_dry_run_ends_as_its_command_and_no_user_is_offered_a_revert_that_would_be_denied()
    {
        await using var cluster = await StartAsync("");
        var (client, range) = (cluster.Client, KeyRange.Prefix("a/"));
        await client.GrantLeaseAsync(TimeSpan.FromHours(1), 7, keepAlive: false);
        await client.PutAsync("a/leased", "1", new PutOptions { Lease = 7 });
        foreach (var key in new[] { "a/1", "a/2", "a/3" }) await client.PutAsync(key, "1");
        await AddUserAsync(client, "reader", KeyRange.Only("own"));
        await client.GrantPermissionAsync("reader", PermissionType.Read, KeyRange.All);
        await AddUserAsync(client, "writer", KeyRange.Only("own"));
        await client.GrantPermissionAsync("writer", PermissionType.Write, range);
        await EnableAsync(client);
        const string Txn = "\ndel a/2\n\n\n", Record = "a/4\t1\n";
        (string User, string Line, string Input, int Code)[] cases =
        [
            ("reader", "delete a/ --prefix", "", 5), ("reader", "delete a/1", "", 5), ("reader", "compact 2", "", 5),
            ("reader", "lease revoke 7", "", 5), ("reader", "txn", Txn, 5), ("reader", Load, Record, 5),
            ("reader", "revert a/1 --revision 3", "", 5), ("writer", "revert a/1 --revision 3", "", 5),
            ("writer", "delete a/1", "", 0), ("writer", "txn", Txn, 0), ("writer", Load, Record, 0),
            ("writer", "delete a/3 --prefix", "", 0), ("root", "lease revoke 7", "", 0), ("root", "compact 2", "", 0),
            ("root", "compact 2", "", 3), ("root", "compact 99", "", 3),
        ];

        foreach (var (user, line, input, code) in cases)
        {
            var (dry, real) = (await RunAsync($"{line} --dry-run"), await RunAsync(line));

            Assert.Equal((user, line, code, code), (user, line, dry.Code, real.Code));
            if (code == 0 && user == "writer")
                Assert.All([dry, real], run => Assert.Contains("`revert` needs the permission to read", run.Error));

            Task<CommandRun> RunAsync(string command) => CommandRun.OfAsync(
                $"{command} -c {cluster.Endpoints} --user {user} --password-file -".Split(' '), $"{Password}\n{input}");
        }
    }

    [Fact]
    public async Task A_revision_that_is_only_in_the_history_files_can_be_compacted()
    {
        await using var cluster = await StartAsync("history.keep-bytes = 32KiB");
        for (var i = 0; i < 20; i++) await cluster.Client.PutAsync("k", new string('v', 10_000));
        await Poll.UntilAsync(async () =>
            await cluster.Client.GetHistoryAsync(new()) is { OldestRevision: 1, CompactedRevision: > 5 });

        Assert.Equal((0, 0), await CodesAsync(cluster, "compact 5"));

        await Poll.UntilAsync(async () => (await cluster.Client.GetHistoryAsync(new())).OldestRevision >= 5);
        Assert.Equal((3, 3), await CodesAsync(cluster, "compact 5"));
    }

    [Fact]
    public async Task A_dry_run_foresees_a_full_quota()
    {
        await using var cluster = await StartAsync("quota.memory = 16MiB");
        Assert.Equal((0, 0), await CodesAsync(cluster, Load, Records("old/", 100)));
        var deleted = await cluster.Client.DeleteAsync(KeyRange.All);
        Assert.Equal((0, 0), await CodesAsync(cluster, Load, Records("new/", 100)));

        Assert.Equal((3, 3), await CodesAsync(cluster, $"revert old/ --prefix --revision {deleted.Revision}"));
        Assert.Equal((3, 3), await CodesAsync(cluster, Load, Records("more/", 30)));
    }

    [Fact]
    public async Task No_revert_is_offered_for_a_change_that_exceeds_the_history()
    {
        await using var cluster = await StartAsync("history { keep-bytes = 256KiB, keep-disk = 0 }");
        await RunAsync(cluster, Load, Records("k", 10));

        var dry = await RunAsync(cluster, "delete k --prefix --dry-run");
        var real = await RunAsync(cluster, "delete k --prefix");

        Assert.All([dry, real], run => Assert.Contains("the key history has no space", run.Error));
        Assert.Equal((0, "deleted 10\n"), (real.Code, real.Output));
    }

    private static Task<RecoverKvTestCluster> StartAsync(string settings) =>
        RecoverKvTestCluster.StartAsync(1, $"recoverkv {{ etcd.enabled = off\n{settings} }}");

    private static string Records(string prefix, int count) =>
        string.Concat(Enumerable.Range(0, count).Select(i => $"{prefix}{i}\t{new string('v', 100_000)}\n"));

    private static Task<CommandRun> RunAsync(RecoverKvTestCluster cluster, string line, string input = "") =>
        CommandRun.OfAsync($"{line} -c {cluster.Endpoints}".Split(' '), input);

    private static async Task<(int Dry, int Real)> CodesAsync(
        RecoverKvTestCluster cluster, string line, string input = "") =>
        ((await RunAsync(cluster, $"{line} --dry-run", input)).Code, (await RunAsync(cluster, line, input)).Code);
}
