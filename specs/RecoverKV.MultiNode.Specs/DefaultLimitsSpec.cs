using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs;

/// <summary>A new cluster has etcd's size limits, and one of an earlier release keeps its own.</summary>
public sealed class DefaultLimitsSpec : MultiNodeSpec
{
    private static readonly byte[] Large = new byte[1_500_000];
    private static readonly string LongKey = new('k', 2000);

    [Fact]
    public async Task A_data_directory_of_version_3_opens_with_the_large_limits()
    {
        // The sample is what `up --nodes 1` left after `put sample value`. It never changes.
        var cluster = StopAfterwards(TestCluster.Of(["node1"], ""));
        var node = cluster.Nodes[0];
        Directory.CreateDirectory(node.Data);
        var sample = Path.Combine(Repository.Root, "specs/RecoverKV.MultiNode.Specs/folder-version-3");
        foreach (var file in Directory.GetFiles(sample))
            File.Copy(file, Path.Combine(node.Data, Path.GetFileName(file)));
        await cluster.StartAsync(node);

        await using var client = await RecoverKvClient.ConnectAsync(cluster.Endpoints);
        Assert.Equal("value"u8.ToArray(), (await client.GetAsync("sample")).Version!.Value.ToArray());
        Assert.True((await client.PutAsync(LongKey, Large)).Applied);
    }

    [Fact]
    public async Task An_older_cluster_keeps_its_limits_and_a_wiped_node_learns_them()
    {
        var cluster = await StartClusterAsync(3, tls: false);
        await Load.WriteAsync(cluster, "before", 10);
        await Task.WhenAll(cluster.Nodes.Select(node => node.CrashAsync()));
        // The identity file is all that tells a directory of 0.1.1 from a new one.
        foreach (var file in cluster.Nodes.Select(IdentityFile))
            File.WriteAllText(file, File.ReadAllText(file).Replace("recoverkv-data 3", "recoverkv-data 2"));
        await Task.WhenAll(cluster.Nodes.Select(cluster.StartAsync));
        await cluster.WaitUntilHealedAsync();
        var wiped = cluster.Nodes[1];
        await wiped.CrashAsync();
        Directory.Delete(wiped.Data, recursive: true);

        await cluster.StartAsync(wiped);
        await cluster.AssertAllEqualAsync();

        Assert.All(cluster.Nodes, n => Assert.StartsWith("recoverkv-data 2\n", File.ReadAllText(IdentityFile(n))));
        await using var client = await RecoverKvClient.ConnectAsync([wiped.Endpoint]);
        await Assert.ThrowsAsync<InvalidRequestException>(() => client.PutAsync("large", Large));
        await Assert.ThrowsAsync<InvalidRequestException>(() => client.PutAsync(LongKey, "v"));
    }

    private static string IdentityFile(TestNode node) => Path.Combine(node.Data, Identity.FileName);
}
