using System.Globalization;
using System.Text;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs;

/// <summary>
/// Data folders of earlier builds are taken over in place. folder-before-checkpoints is committed and never changes: it
/// is what the build of commit 6057ef1 left of <c>up --nodes 1</c> after puts, overwrites, the deletion of "key 07",
/// and kill -9. The .tsv beside it has each key, its uid and its value, as that build gave them.
/// </summary>
public sealed class OldFolderSpec : MultiNodeSpec
{
    private static readonly string Committed =
        Path.Combine(Repository.Root, "specs/RecoverKV.MultiNode.Specs/folder-before-checkpoints");

    [Fact]
    public async Task A_folder_of_the_build_before_checkpoints_is_taken_over_in_place()
    {
        var cluster = StopAfterwards(TestCluster.Of(["node1"], TransferSpec.Forgetful));
        var node = cluster.Nodes[0];
        Directory.CreateDirectory(node.Data);
        foreach (var file in Directory.GetFiles(Committed))
            File.Copy(file, Path.Combine(node.Data, Path.GetFileName(file)));
        var expected = File.ReadAllLines(Committed + ".tsv").ToList();

        await StartAsync(cluster, expected);
        await using (var client = await RecoverKvClient.ConnectAsync([$"{node.Host}:{node.Port}"]))
        {
            await client.DeleteAsync("first");
            expected.RemoveAt(0);
            expected[0] = Line("key 01", (await client.PutAsync("key 01", "again")).Uid, "again");
            await client.CheckpointAsync(node.Name);
            await node.ForgetsAsync();
            expected.Add(Line("later", (await client.PutAsync("later", "new")).Uid, "new"));
        }

        await node.CrashAsync();
        Assert.True(TransferSpec.First(node) > 1, "the journal has all facts");
        await StartAsync(cluster, expected);
        Assert.Empty(Directory.GetDirectories(node.Data));
        Assert.Equal(IdentityOf(Committed), IdentityOf(node.Data));
    }

    private static async Task StartAsync(TestCluster cluster, List<string> expected)
    {
        await cluster.StartAsync(cluster.Nodes[0]);
        await cluster.WaitUntilHealedAsync();
        var found = await cluster.DumpWhenServingAsync(cluster.Nodes[0]);
        Assert.Equal(
            expected,
            found.Select(k => Line(k.Key.ToString(), k.Value.Uid, Encoding.UTF8.GetString(k.Value.Value.Span)))
                .Order(StringComparer.Ordinal));
    }

    private static string Line(string key, long uid, string value) =>
        string.Create(CultureInfo.InvariantCulture, $"{key}\tuid {uid}\t{value}");

    private static string IdentityOf(string folder) => File.ReadAllText(Path.Combine(folder, Identity.FileName));
}
