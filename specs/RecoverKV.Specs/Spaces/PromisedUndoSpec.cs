using System.Text;
using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.Specs.Host;
using static RecoverKV.Specs.Spaces.TestPool;

namespace RecoverKV.Specs.Spaces;

/// <summary>Kept data on a small volume.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class PromisedUndoSpec
{
    [NamespaceFact("--mount")]
    public async Task Three_deleted_spaces_on_a_half_full_disk_all_come_back()
    {
        await using var node = new SmallVolumeNode(400);
        var admin = await node.StartAsync();
        (string Name, int Size)[] spaces = [("small", 1), ("one", 48), ("two", 48)];
        foreach (var (name, size) in spaces) await CreateAsync(node, name, size);
        foreach (var (name, _) in spaces) await admin.DeleteSpaceAsync(name, name);

        foreach (var (name, size) in Enumerable.Reverse(spaces))
            Assert.Equal(4 * size, (await admin.UndoSpaceAsync(name)).Keys);

        Assert.DoesNotContain("KeptDataEvicted", node.Log);
    }

    [NamespaceFact("--mount")]
    public async Task Without_space_an_undo_is_refused_and_a_restore_warns_asks_and_evicts_only_what_it_needs()
    {
        await using var node = new SmallVolumeNode();
        using var folder = new TemporaryFolder();
        var admin = await node.StartAsync();
        foreach (var name in new[] { "a", "b" })
        {
            await CreateAsync(node, name, 10);
            Assert.Equal(0, (await RunAsync($"backup {folder.File(name)} --space {name}")).Code);
            await admin.DeleteSpaceAsync(name, name);
        }

        await Poll.UntilAsync(() => !node.HasRunningReplicas);
        node.Leave(20 * MiB);
        var restore = $"space restore c {folder.File("a")} --quota 16MiB";

        Assert.Contains("MiB of disk space to bring b back", (await RunAsync("space undo b --dry-run")).Error);
        var refusal = await Assert.ThrowsAsync<SpaceException>(() => admin.UndoSpaceAsync("b"));
        Assert.Equal(SpaceError.NoCapacity, refusal.Reason);
        var plan = await RunAsync($"{restore} --dry-run --json");
        Assert.Equal("a", $"{JsonNode.Parse(plan.Output)!["evicts"]![0]!["space"]}");
        foreach (var (answer, code, left) in new[] { ("n\n", 3, "a b"), ("y\n", 0, "b c") })
        {
            using var input = new MemoryStream(Encoding.UTF8.GetBytes(answer));
            using var error = new StringWriter();
            var terminal = new Terminal(input, Stream.Null, error) { InputIsTerminal = true, ErrorIsTerminal = true };
            Assert.True(code == await Cli.RunAsync(Arguments(restore), terminal), $"{error}");
            Assert.Matches(@"(?s)evicts   a/.*warning: disk space is short on node1.*\[y/N\]", $"{error}");
            Assert.Equal(left, node.Directories);
        }

        string[] Arguments(string line) => $"{line} --contact {node.Contact} --timeout 60".Split(' ');

        Task<CommandRun> RunAsync(string line) => CommandRun.OfAsync(Arguments(line));
    }

    [NamespaceFact("--mount")]
    public async Task A_snapshot_for_etcd_on_a_nearly_full_volume_evicts_no_store()
    {
        var port = Ports.Next();
        await using var node = new SmallVolumeNode(settings: $"etcd.enabled = on, etcd.port = {port}");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var admin = await node.StartAsync();
        for (var i = 0; i < 64; i++) await admin.PutAsync($"{i}", new byte[MiB / 4]);
        await admin.CheckpointAsync("node1");
        await CreateAsync(node, "a", 24);
        await admin.DeleteSpaceAsync("a", "a");
        await Poll.UntilAsync(() => !node.HasRunningReplicas);
        Assert.Contains("\"blob\"", await SnapshotAsync());

        node.Leave(70 * MiB);

        var snapshot = await SnapshotAsync();
        Assert.Contains("\"blob\"", snapshot);
        Assert.DoesNotContain("\"error\"", snapshot);
        Assert.Equal("a", node.Directories);

        async Task<string> SnapshotAsync()
        {
            using var response = await http.PostAsync(
                new Uri($"http://127.0.0.1:{port}/v3/maintenance/snapshot"), null);
            return await response.Content.ReadAsStringAsync();
        }
    }

    private static async Task CreateAsync(SmallVolumeNode node, string name, int mebibytes)
    {
        var (client, value) = (await node.CreateAsync(name, 100), new byte[MiB / 4]);
        for (var i = 0; i < 4 * mebibytes; i++) await client.PutAsync($"{i}", value);
        await client.CheckpointAsync("node1");
    }
}
