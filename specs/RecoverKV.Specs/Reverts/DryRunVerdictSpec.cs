using RecoverKV.Client;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Reverts;

public sealed class DryRunVerdictSpec
{
    [Fact]
    public async Task A_dry_run_ends_as_its_command_and_no_user_is_offered_a_revert_that_would_be_denied()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1, "recoverkv.etcd.enabled = off");
        var (client, range) = (cluster.Client, KeyRange.Prefix("a/"));
        await client.GrantLeaseAsync(TimeSpan.FromHours(1), 7, keepAlive: false);
        await client.PutAsync("a/leased", "1", new PutOptions { Lease = 7 });
        foreach (var key in new[] { "a/1", "a/2", "a/3" }) await client.PutAsync(key, "1");
        await AddUserAsync(client, "reader", KeyRange.Only("own"));
        await client.GrantPermissionAsync("reader", PermissionType.Read, KeyRange.All);
        await AddUserAsync(client, "writer", KeyRange.Only("own"));
        await client.GrantPermissionAsync("writer", PermissionType.Write, range);
        await EnableAsync(client);
        const string Txn = "\ndel a/2\n\n\n", Load = "load - --format tsv", Record = "a/4\t1\n";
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
}
