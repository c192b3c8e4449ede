using RecoverKV.Client;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Spaces;

/// <summary>What bounds the cost of many key spaces. The row <c>dense</c> of specs/etcd-bench measures it.</summary>
public sealed class LargePoolSpec
{
    [Fact]
    public async Task A_node_reports_only_the_new_space_and_the_controller_still_knows_the_others()
    {
        await using var pool = await TestPool.StartAsync(1);
        foreach (var name in new[] { "a", "b", "c" }) await pool.CreateAsync(name);
        var (spaces, host) = (pool.Nodes[0].Server.Spaces, pool.Nodes[0].Server.Spaces.Host);
        Assert.Equal(3, spaces.Overview!.Count(space => space.State == SpaceState.Ready));

        var catalogue = host.Catalogue.Current;
        var sync = new NodeCall.Sync(host.Root.Cluster, catalogue.After(catalogue.Version));
        var all = await host.CallAsync("node1", sync, default);
        var part = await host.CallAsync("node1", sync with { Only = catalogue.Spaces["b"].Id }, default);

        Assert.Equal((false, 3), (all.IsPartial, all.Report!.Replicas.Length));
        Assert.Equal((true, catalogue.Spaces["b"].Id), (part.IsPartial, Assert.Single(part.Report!.Replicas).Space));
    }

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_node_takes_no_more_replicas_than_it_has_file_descriptors_to_reopen()
    {
        using var folder = new TemporaryFolder();
        var port = Ports.Next();
        File.WriteAllText(folder.File("node.conf"), $$"""
            recoverkv { node = a, members = ["a@127.0.0.1:{{port}}"], data = data, memory-limit = 2GiB }
            recoverkv.overbook { memory = 100, disk = 100 }
            """);
        var created = 0;
        await using (Start())
        {
            await using var admin = await RunningNodes.ConnectAsync([port]);
            var refusal = await Assert.ThrowsAsync<SpaceException>(async () =>
            {
                for (; created < 100; created++)
                    await admin.CreateSpaceAsync($"s{created}", new() { QuotaBytes = 16 * TestPool.MiB });
            });
            Assert.Equal(SpaceError.NoCapacity, refusal.Reason);
            Assert.Contains("the limit on open files", refusal.Message, StringComparison.Ordinal);
        }

        Assert.Equal((400 - 200) / 13, created);
        await using (Start())
        {
            for (var i = 0; i < created; i++)
            {
                var run = await CommandRun.OfAsync(
                    ["put", "k", "v", "--space", $"s{i}", "--timeout", "60", "--contact", $"127.0.0.1:{port}"]);
                Assert.True(run.Code == 0, run.Error);
            }
        }

        StartedProgram Start() =>
            new(folder.Path, ["node", "--config", "node.conf"], ["sh", "-c", "ulimit -n 400; exec \"$@\"", "sh"]);
    }
}
