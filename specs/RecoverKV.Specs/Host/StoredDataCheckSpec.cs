using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.Server.Testing;

namespace RecoverKV.Specs.Host;

/// <summary><c>node --check</c> fails where the new settings would leave the stored data no space.</summary>
public sealed class StoredDataCheckSpec
{
    private const int MiB = 1024 * 1024;

    [Fact]
    public async Task A_quota_below_the_data_in_the_journal_fails_and_an_unchanged_one_warns()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1, "recoverkv.quota.memory = 18MiB");
        var node = cluster.Nodes[0];
        await Assert.ThrowsAsync<StoreFullException>(() => FillAsync(cluster.Client, 20));

        for (var isRunning = true; ; isRunning = false)
        {
            Assert.Equal((0, ""), await CheckAsync(node, "quota.memory=32MiB"));
            var (code, error) = await CheckAsync(node, "quota.memory=18MiB");
            Assert.Equal(0, code);
            Assert.Matches("warning: The keys and values take 17MiB, .* are refused", error);
            (code, error) = await CheckAsync(node, "quota.memory=16MiB");
            Assert.Equal(ExitCode.NotDone, code);
            Assert.Matches("quota is 16MiB, so this node would stop .* raise recoverkv.quota.memory", error);
            if (!isRunning) break;
            await node.KillAsync();
        }
    }

    [Fact]
    public async Task The_key_spaces_count_together()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        var node = cluster.Nodes[0];
        foreach (var name in new[] { "a", "b" })
        {
            await cluster.Client.CreateSpaceAsync(name, new() { Replicas = 1, QuotaBytes = 16 * MiB });
            await using var client = await RecoverKvClient.ConnectAsync(cluster.Endpoints, new() { Space = name });
            await FillAsync(client, 2);
        }

        // The node has 51 MiB for data, and each replica takes 4 MiB beside its keys.
        for (var isRunning = true; ; isRunning = false)
        {
            Assert.Equal((0, ""), await CheckAsync(node, "memory-limit=256MiB", "quota.memory=38MiB"));
            var (code, error) = await CheckAsync(node, "memory-limit=256MiB", "quota.memory=40MiB");
            Assert.Equal(ExitCode.NotDone, code);
            Assert.Contains("The key spaces take 12MiB, and the node has 11MiB", error, StringComparison.Ordinal);
            if (!isRunning) break;
            await node.KillAsync();
        }
    }

    private static async Task FillAsync(RecoverKvClient client, int mebibytes)
    {
        for (var i = 0; i < 8 * mebibytes; i++) await client.PutAsync($"key/{i}", new string('x', MiB / 8));
    }

    private static async Task<(int Code, string Error)> CheckAsync(RecoverKvTestNode node, params string[] settings)
    {
        var run = await CommandRun.OfAsync(
            ["node", "--check", "--config", "-", .. settings.SelectMany(s => new[] { "--set", $"recoverkv.{s}" })],
            $"recoverkv {{\nnode = {node.Name}\nmembers = [\"{node.Settings.Self}\"]\n"
            + $"data = {HoconText.Quote(node.Settings.Data)}\n}}\n");
        return (run.Code, run.Error);
    }
}
