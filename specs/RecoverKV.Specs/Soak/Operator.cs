using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Archive;

namespace RecoverKV.Specs.Soak;

/// <summary>The administrative work on the cluster. It does one thing at a time, because a new space needs all three
/// nodes.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="spaces">The spaces that last for the whole run.</param>
internal sealed class Operator(SoakCluster cluster, string[] spaces)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    // Three minutes, so that each quarter of an hour has five restarts.
    private const int RoundsPerRestart = 6;

    private readonly int[] _scratchPorts = [Ports.Next(10), Ports.Next(10)];
    private readonly List<Guid> _scratchIds = [];

    public async Task WorkAsync(int round)
    {
        await ReplaceScratchSpaceAsync(round);
        if (round % RoundsPerRestart == 2) await RestartAsync(round / RoundsPerRestart);
        await ScrapeAsync();
        await AwaitArchiveAsync();
        cluster.AssertNoFaults();
    }

    /// <summary>Waits until a new write to each space is in the archive.</summary>
    public Task AwaitArchiveAsync() => Task.WhenAll(spaces.Select(async space =>
    {
        await using var client = await cluster.ConnectAsync(space);
        await TestArchive.PutAsync(client, "archived", "v");
    }));

    // Gracefully and by kill -9 in turn, twice as the default space's sequencer and then twice as its follower.
    private async Task RestartAsync(int number)
    {
        if (number / 2 % 2 == 0)
        {
            await Poll.UntilAsync(
                () => cluster.Admin.GetStatusAsync(), status => status.Nodes.All(node => node.Mode == NodeMode.Alive));
            await cluster.Admin.MoveSequencerAsync(cluster.Restarted.Name);
        }

        await cluster.RestartAsync(kill: number % 2 == 1);
    }

    // The data of a deleted space would be kept for a day, so it is erased one round later.
    private async Task ReplaceScratchSpaceAsync(int round)
    {
        _scratchIds.Add((await cluster.CreateSpaceAsync(Scratch(round), _scratchPorts[round % 2])).Cluster);
        var visitors = new Visitors(cluster, Scratch(round));
        await visitors.NativeAsync(round);
        await visitors.EtcdAsync(round);
        if (round >= 1) await cluster.Admin.DeleteSpaceAsync(Scratch(round - 1), Scratch(round - 1));
        if (round >= 2)
            await cluster.Admin.EraseSpaceAsync(Scratch(round - 2), Scratch(round - 2), _scratchIds[round - 2]);
    }

    private async Task ScrapeAsync()
    {
        foreach (var node in SoakCluster.Steady)
        {
            using var etcd = cluster.Etcd(SoakCluster.DefaultSpace, node);
            // A node has no leader for a moment in each view change, such as the one that readmits the restarted node.
            await Poll.UntilAsync(() => etcd.StatusAsync(), status => status.Errors.Count == 0);
            Assert.Contains("space_keys", await etcd.Http.GetStringAsync("/metrics"));
        }
    }

    private static string Scratch(int round) => $"scratch-{round}";
}
