using System.Net;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Specs.Etcd;
using static RecoverKV.Specs.Spaces.TestPool;

namespace RecoverKV.Specs.Spaces;

/// <summary>A key space stays within its share of a node's disk and connections.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SpaceSharesSpec
{
    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task A_replica_shrinks_to_a_lowered_share_and_stays_in_it_while_its_whole_quota_is_overwritten()
    {
        await using var pool = await StartAsync(1);
        await pool.Admin.CreateSpaceAsync("a", new() { QuotaBytes = 320 * MiB });
        var (client, data) = (await pool.ConnectAsync("a"), new DirectoryInfo(pool.DirectoriesOn("node1")[0]));
        var (share, value) = (SpaceDisk.For(16 * MiB), new string('v', 4100));
        using (var file = File.Create(Path.Combine(data.CreateSubdirectory("damaged-1").FullName, "journal.db")))
            file.SetLength(share);
        for (var i = 0; i < 4; i++) await OverwriteAsync();
        await client.CheckpointAsync("node1");
        Assert.True(Size() > share, $"{Size()}");

        await pool.Admin.UpdateSpaceAsync("a", new() { QuotaBytes = 16 * MiB });

        // The next checkpoint may need twice the quota.
        await Poll.UntilAsync(() => Task.FromResult(Size()), size => size < share - 32 * MiB);
        for (var i = 0; i < 6; i++)
        {
            await OverwriteAsync();
            Assert.InRange(Size(), 0, share);
        }

        long Size() => data.GetFiles().Sum(file => file.Exists ? file.Length : 0);

        async Task OverwriteAsync()
        {
            foreach (var keys in Enumerable.Range(0, 3900).Chunk(100))
                await Task.WhenAll(keys.Select(key => client.PutAsync($"{key}", value)));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_space_is_deleted_while_the_default_space_is_full(bool isOfDisk)
    {
        await using var pool = await StartAsync(1, 0, "quota { memory = 16MiB, disk = 256MiB }");
        await pool.CreateAsync("a");
        using (var file = File.Create(Path.Combine(pool["node1"].Server.Store.Settings.Data, "filler")))
            file.SetLength(isOfDisk ? 256 * MiB : 0);
        for (var (key, size) = (0, isOfDisk ? 1 : 1 << 20); size > 0; key++)
        {
            if (await Record.ExceptionAsync(() => pool.Admin.PutAsync($"{key}", new byte[size])) is not { } e) continue;
            Assert.Contains(isOfDisk ? "disk" : "memory", Assert.IsType<StoreFullException>(e).Message);
            size /= 2;
        }

        await pool.Admin.DeleteSpaceAsync("a", "a");
        await pool.EraseKeptAsync();

        await pool.UntilEmptyAsync("node1");
    }

    [Fact]
    public async Task A_space_takes_half_of_a_shared_port_and_gets_back_what_it_closes()
    {
        // The port takes 1,024 connections.
        await using var pool = await StartAsync(1, 0, "memory-limit = 384MiB");
        await pool.CreateAsync("greedy");
        await pool.CreateAsync("modest");
        List<EtcdClient> open = [];
        try
        {
            while (await ConnectAsync("greedy")) Assert.InRange(open.Count, 1, 512);
            Assert.InRange(open.Count, 512, 513);
            Assert.True(await ConnectAsync("modest") && await ConnectAsync("default"));
            open[..10].ForEach(client => client.Dispose());
            await Poll.UntilAsync(() => ConnectAsync("greedy"), isServed => isServed);
        }
        finally
        {
            open.ForEach(client => client.Dispose());
        }

        async Task<bool> ConnectAsync(string space)
        {
            open.Add(new EtcdClient(pool["node1"].Server.Store.Settings.Etcd.Port));
            open[^1].Http.DefaultRequestHeaders.Host = $"{space}.kv.test";
            using var response = await open[^1].Http.GetAsync("/version");
            return response.StatusCode == HttpStatusCode.OK;
        }
    }

    [Fact]
    public void The_ports_of_a_space_together_take_half_of_the_file_descriptors()
    {
        var owners = Enumerable.Range(0, 100).Select(i => new PortConnections(1000).TryAdd(() => { }, 100 - i)!)
            .ToList();

        Assert.Equal(50, owners.Count(owner => owner.TryClaim("first", 1000)));
        Assert.Equal(25, owners.Skip(50).Count(owner => owner.TryClaim("second", 1000)));
        owners.ForEach(owner => owner.Dispose());
    }
}
