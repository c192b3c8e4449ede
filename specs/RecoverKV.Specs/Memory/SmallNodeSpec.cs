using RecoverKV.Client;
using RecoverKV.Specs.Spaces;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Memory;

/// <summary>A node of 256 MiB whose settings or peers promise more.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SmallNodeSpec(ITestOutputHelper output)
{
    private static readonly byte[] Value = new byte[TestPool.MiB / 2];

    [LinuxFact]
    public async Task It_outlives_overwrites_with_the_quota_of_a_large_etcd()
    {
        await using var cluster = new LimitedCluster(1, 256, output, "quota.memory = 8GiB, history.keep-bytes = 2GiB");
        await cluster.WaitUntilReadyAsync();
        await using var client = await RecoverKvClient.ConnectAsync($"127.0.0.1:{cluster.Ports[0]}");

        for (var i = 0; i < 450; i++) await client.PutAsync("k", Value);

        Assert.Contains("recoverkv.quota.memory: 8192MiB is too much", string.Concat(cluster.Log));
        Assert.DoesNotContain("OutOfMemory", string.Concat(cluster.Log));
    }

    [Fact]
    public async Task It_returns_with_the_replicas_that_fit_and_starts_the_other_when_memory_is_free()
    {
        await using var pool = await TestPool.StartAsync(3, 0, node =>
            "overbook.memory = 10, overbook.disk = 10" + (node == "node3" ? ", memory-limit = 256MiB" : ""));
        string[] names = ["a", "b"];
        foreach (var name in names) await pool.Admin.CreateSpaceAsync(name, new() { QuotaBytes = 80 * TestPool.MiB });
        await pool["node3"].StopAsync();
        foreach (var name in names)
        {
            var client = await pool.ConnectAsync(name, "node1");
            for (var i = 0; i < 140; i++) await client.PutAsync($"{i}", Value);
        }

        var running = await ReturnAsync();
        Assert.Equal(running, await ReturnAsync());

        await pool.Admin.DeleteSpaceAsync(running, running);
        Assert.Contains("node3", await pool.NodesOfAsync(names.Single(name => name != running)));

        async Task<string> ReturnAsync()
        {
            await pool.RestartAsync("node3");
            string? ready = null;
            await pool.UntilListedAsync(spaces =>
                (ready = names.FirstOrDefault(n => spaces.Any(s => s.Name == n && s.State == SpaceState.Ready))) != null
                && spaces.SelectMany(space => space.Replicas).Any(replica =>
                    replica.Problem?.Contains("lack of memory: it needs", StringComparison.Ordinal) == true));
            return ready!;
        }
    }
}
