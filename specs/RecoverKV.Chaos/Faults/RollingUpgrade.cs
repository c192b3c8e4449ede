using RecoverKV.Chaos.Cluster;

namespace RecoverKV.Chaos.Faults;

/// <summary>Upgrades the nodes one by one, and rolls them back. In each mixed state both releases lead in turn, and
/// each fault strikes the sequencer and a follower of the other release.</summary>
internal sealed class RollingUpgrade(ChaosCluster cluster, Nemesis nemesis, TextWriter output)
{
    public static readonly FaultKind[] Kinds = [FaultKind.KillOne, FaultKind.Pause, FaultKind.Isolate];

    /// <summary>Ends early after a <see cref="Nemesis.Violation"/>.</summary>
    public async Task RunAsync(string[] earlier)
    {
        foreach (var release in new[] { null, earlier })
        {
            foreach (var node in cluster.Nodes)
            {
                await output.WriteLineAsync($"{node.Name} is {(release is null ? "upgraded" : "rolled back")}");
                node.Release = release;
                // The earlier release refuses a converted directory.
                var restart = release is null ? FaultKind.CleanStop : FaultKind.WipedFolder;
                if (!await nemesis.RoundAsync(restart, node)) return;
                var other = cluster.Nodes.FirstOrDefault(n => n.Release != release);
                if (other is not null && !await DisturbAsync([node, other])) return;
            }
        }
    }

    private async Task<bool> DisturbAsync(ChaosNode[] pair)
    {
        var rounds = from kind in Kinds from target in pair from sequencer in pair select (kind, target, sequencer);
        foreach (var (kind, target, sequencer) in rounds)
        {
            await MoveSequencerAsync(sequencer);
            if (!await nemesis.RoundAsync(kind, target)) return false;
        }

        return true;
    }

    // The command is refused while the node is out of sync.
    private async Task MoveSequencerAsync(ChaosNode node)
    {
        var command = cluster.Network.AtClients(Commands.Program(
            "recoverkv", "sequencer", "move", node.Name, "--contact", string.Join(',', cluster.Contacts)));
        for (var end = DateTime.UtcNow + Nemesis.Timeout; ;)
        {
            var error = cluster.Sequencer == node ? "" : (await Commands.TryAsync(command)).Error;
            // The load takes read leases in the new view.
            await Task.Delay(TimeSpan.FromSeconds(1));
            var well = await cluster.WaitAsync(cluster.IsWell, end - DateTime.UtcNow);
            if (well is not null && cluster.Sequencer == node) return;
            if (DateTime.UtcNow > end) throw new ChaosException($"{node.Name} did not become the sequencer: {error}");
        }
    }
}
