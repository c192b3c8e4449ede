using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Faults;

namespace RecoverKV.Chaos.Spaces;

/// <summary>The procedures of the manual, carried out with the program's commands. Each starts from a pool whose spaces
/// are ready.</summary>
/// <param name="pool">The pool.</param>
/// <param name="root">The default space.</param>
/// <param name="ledger">A space with one replica on a member, and the others on spares.</param>
/// <param name="folder">An empty directory.</param>
/// <param name="random">Chooses the nodes.</param>
internal sealed class Procedures(ChaosPool pool, Ledger root, Ledger ledger, string folder, Random random)
{
    public static readonly Dictionary<string, (string Text, Func<Procedures, Task> RunAsync)> All = new()
    {
        ["DamageReplicas"] = ("a node restarts with corrupted replicas", p => p.DamageReplicasAsync()),
        ["ReplaceDisks"] = ("all disks are replaced in turn", p => p.ReplaceDisksAsync()),
        ["RemoveAndAdd"] = ("a member is removed, and a node is added", p => p.RemoveAndAddAsync()),
        ["ReplaceMember"] = ("a member is replaced", p => p.ReplaceMemberAsync()),
        ["ChangeAddresses"] = ("a member and the spares change their addresses", p => p.ChangeAddressesAsync()),
        ["DeleteInCopy"] = ("a restored copy deletes its spaces", p => p.DeleteInCopyAsync()),
        ["RescueSpace"] = ("a space is rescued from its last replica", p => p.RescueSpaceAsync()),
        ["RestoreDefault"] = ("the default space is restored in place", p => p.RestoreDefaultAsync()),
        ["RestoreSpace"] = ("a space is replaced from a pool backup", p => p.RestoreSpaceAsync()),
        ["UndoMistakes"] = ("a deletion and a wrong replacement are undone", p => p.UndoMistakesAsync()),
    };

    private readonly ChaosCluster _cluster = pool.Cluster;

    private string Backup => Path.Combine(folder, "backup");

    private IEnumerable<ChaosNode> Members => _cluster.Nodes.Where(node => !node.IsSpare);

    private async Task DamageReplicasAsync()
    {
        var node = Busiest(_cluster.Nodes);
        await pool.RepeatAsync(["pool", "ok-to-stop", node.Name]);
        await node.KillAsync();
        foreach (var replica in ChaosPool.ReplicasOn(node)) JournalDamage.Noise(replica.Single(), random);
        await StartAsync(node);
    }

    private async Task ReplaceDisksAsync()
    {
        foreach (var node in Shuffled(_cluster.Nodes))
        {
            await pool.RepeatAsync(["pool", "ok-to-stop", node.Name]);
            await node.KillAsync();
            Directory.Delete(node.Data, recursive: true);
            // An empty spare knows only its contacts, whose addresses may all have changed.
            if (node.IsSpare) await _cluster.AdmitAsync(node, keepsData: false, joinsItself: false);
            await StartAsync(node);
        }
    }

    private async Task RemoveAndAddAsync()
    {
        var old = Busiest(Members);
        await pool.RunAsync(["member", "remove", old.Name]);
        await RetireAsync(old);
        var node = Shuffled(_cluster.Outside)[0];
        await JoinAsync(node, ["member", "add", node.Name, node.Address]);
    }

    private async Task ReplaceMemberAsync()
    {
        var (old, node) = (Busiest(Members), _cluster.Outside[0]);
        await JoinAsync(node, ["member", "replace", old.Name, node.Name, node.Address]);
        await RetireAsync(old);
    }

    private async Task ChangeAddressesAsync()
    {
        var (member, spares) = (Busiest(Members), _cluster.Nodes.Except(Members).ToArray());
        await pool.RepeatAsync(["pool", "ok-to-stop", member.Name]);
        await MoveAsync(member);
        await pool.RepeatAsync(["member", "update", member.Name, member.Address]);
        await StartAsync(member);
        // Together, so that the ledger has no quorum to record it.
        await Task.WhenAll(spares.Select(MoveAsync));
        await StartAsync(spares);

        static async Task MoveAsync(ChaosNode node)
        {
            await node.StopAsync(Nemesis.Timeout);
            node.PortOffset += 10;
            await File.AppendAllTextAsync(node.ConfigFile, $"\nrecoverkv.address = \"{node.Address}\"\n");
        }
    }

    // The copy has the name, host and certificate of a live member, and can reach all nodes.
    private async Task DeleteInCopyAsync()
    {
        var live = Members.Single(node => ChaosPool.ReplicasOn(node).Contains(ledger.Name));
        using var copy = new ChaosNode(live.Number, Path.Combine(folder, "copy"), _cluster.Network, _cluster.Preloads);
        copy.PortOffset = -1000;
        _cluster.Configure(copy, $"members = [\"{copy.Name}@{copy.Address}\"]");
        await pool.RunAsync(["backup", Backup, "--space", "default"]);
        await RestoreAsync([copy]);
        await AwaitLedgerAsync();
        live.Pause();
        await Commands.RunAsync("cp", "-a", Path.Combine(live.Data, "spaces"), copy.Data);
        live.Continue();
        var spaces = ChaosPool.ReplicasOn(copy);
        copy.Start();
        await pool.RepeatAsync(["status", copy.Name], copy);
        await pool.RunAsync(["space", "rescue", ledger.Name, "--confirm", ledger.Name], copy);
        await Task.WhenAll(root.DivergeAsync(copy), ledger.DivergeAsync(copy));
        foreach (var space in spaces) await pool.RunAsync(["space", "delete", space.Key, "--confirm", space.Key], copy);
        await pool.UntilAsync(
            () => Task.FromResult(ChaosPool.ReplicasOn(copy).Count > 0 ? "the copy still has replicas" : null));
        await copy.StopAsync(Nemesis.Timeout);
    }

    private async Task RescueSpaceAsync()
    {
        var losers = Shuffled(await pool.NodesOfAsync(ledger.Name))[1..];
        await AwaitLedgerAsync();
        await Task.WhenAll(losers.Select(node => node.KillAsync()));
        foreach (var node in losers) Directory.Delete(ChaosPool.ReplicasOn(node)[ledger.Name].Single(), true);
        await StartAsync(losers);
        await pool.RunAsync(["space", "rescue", ledger.Name, "--confirm", ledger.Name]);
    }

    private async Task RestoreDefaultAsync()
    {
        await pool.RunAsync(["backup", Backup, "--space", "default"]);
        await Task.WhenAll(root.DivergeAsync(), ledger.CheckAsync());
        await Task.WhenAll(_cluster.Nodes.Select(node => node.KillAsync()));
        await RestoreAsync([.. Members]);
        await _cluster.WatchRestoredAsync(() => StartAsync([.. _cluster.Nodes]));
        await pool.ConnectAdminAsync();
    }

    private async Task RestoreSpaceAsync()
    {
        await pool.RunAsync(["pool", "backup", Backup]);
        await ledger.DivergeAsync();
        await pool.RunAsync(["space", "restore", ledger.Name, Path.Combine(Backup, $"{ledger.Name}.rkv"), "--replace"]);
    }

    private async Task UndoMistakesAsync()
    {
        await pool.RunAsync(["backup", Backup, "--space", "default"]);
        await pool.RunAsync(["space", "delete", ledger.Name, "--confirm", ledger.Name]);
        await pool.RunAsync(["space", "undo", ledger.Name]);
        await ledger.CheckAsync();
        await pool.RunAsync(["space", "restore", ledger.Name, Backup, "--replace"]);
        await pool.RunAsync(["space", "undo", ledger.Name]);
    }

    // Replaces all that the nodes have, except for the directory of the other spaces.
    private async Task RestoreAsync(ChaosNode[] nodes)
    {
        var restored = Path.Combine(folder, "restored");
        var members = string.Join(',', nodes.Select(node => $"{node.Name}@{node.Address}"));
        await Commands.RunAsync(Commands.Program("recoverkv", "restore", Backup, restored, "--nodes", members));
        foreach (var node in nodes)
        {
            var data = Directory.CreateDirectory(node.Data);
            foreach (var file in data.GetFiles()) file.Delete();
            foreach (var other in data.GetDirectories().Where(other => other.Name != "spaces")) other.Delete(true);
            await Commands.RunAsync("cp", "-aT", Path.Combine(restored, node.Name), node.Data);
        }
    }

    // A rescue has only what its replica had, so every replica must have the last write.
    private async Task AwaitLedgerAsync()
    {
        await using var client = await pool.ConnectAsync(ledger.Name);
        await pool.UntilAsync(async () =>
            (await client.GetStatusAsync()).Nodes.DistinctBy(node => (node.AppliedUid, node.Digest)).Count() == 1
                ? null
                : $"the replicas of {ledger.Name} differ");
    }

    private async Task JoinAsync(ChaosNode node, string[] command)
    {
        await pool.RunAsync(command);
        await _cluster.AdmitAsync(node, keepsData: false, joinsItself: true);
        node.Start();
        await pool.RunAsync([.. command, "--wait"]);
    }

    private Task RetireAsync(ChaosNode node)
    {
        _cluster.Dismiss(node);
        return node.KillAsync();
    }

    private async Task StartAsync(params ChaosNode[] nodes)
    {
        foreach (var node in nodes) node.Start();
        foreach (var node in nodes) await pool.RepeatAsync(["status", node.Name]);
    }

    private ChaosNode[] Shuffled(IEnumerable<ChaosNode> nodes) => [.. nodes.OrderBy(_ => random.Next())];

    private ChaosNode Busiest(IEnumerable<ChaosNode> nodes) =>
        Shuffled(nodes).MaxBy(node => ChaosPool.ReplicasOn(node).Count)!;
}
