using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Membership;

/// <summary>
/// folder-changed-members is committed and never changes. A cluster of node1 stored "first", raised its limits to 2 KiB
/// and 1600 KiB, and replaced node1 with node2. The sample is what node2 left after it stored "second", wrote a
/// checkpoint, stored "third" and was killed.
/// </summary>
public sealed class ChangedFolderSpec : MultiNodeSpec
{
    [Fact]
    public async Task The_members_and_limits_come_from_the_data_directory_and_not_from_the_settings()
    {
        var cluster = StopAfterwards(TestCluster.Of(["node1", "node2"], "recoverkv.limits.value = 1KiB"));
        var node = cluster["node2"];
        var sample = Path.Combine(Repository.Root, "specs/RecoverKV.MultiNode.Specs/folder-changed-members");
        Directory.CreateDirectory(node.Data);
        foreach (var file in Directory.GetFiles(sample))
            File.Copy(file, Path.Combine(node.Data, Path.GetFileName(file)));

        await cluster.StartAsync(node);
        await cluster.WaitUntilHealedAsync();

        await using var client = await RecoverKvClient.ConnectAsync(node.Endpoint);
        var membership = await client.ListMembersAsync();
        Assert.Equal((2, new ClusterLimits(2 * 1024, 1600 * 1024)), (membership.Version, membership.Limits));
        Assert.Equal(new ClusterMember("node2", node.Endpoint, false, true, true), Assert.Single(membership.Members));
        var values = await client.GetManyAsync(["first", "second", "third"]);
        Assert.Equal(["one", "two", "three"], values.Select(value => value.Text));
    }
}
