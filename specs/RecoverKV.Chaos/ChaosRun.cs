using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.Etcd;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Chaos.Network;
using RecoverKV.Host.Certificates;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos;

/// <summary>One run: a cluster, clients, faults, and the checks at the end.</summary>
internal sealed class ChaosRun(ChaosOptions options, TextWriter output)
{
    /// <summary>The run counts restarts, checkpoints and state transfers in the nodes' logs.</summary>
    public const string Logged = "log-level = INFO";

    // R10: with what a run writes, journals forget every few seconds, and who was away for longer takes the state;
    // their logs tell of it.
    private const string ForgetsSoon = $"""
        {Logged}
          checkpoint.writes = 1000
          log.keep = 64KiB
          log-memory = 64KiB
        """;

    /// <summary>For how long history is kept (<c>recoverkv.history.keep-time</c>).</summary>
    private static readonly TimeSpan HistoryTime = TimeSpan.FromMinutes(5);

    private readonly string _folder = Path.GetFullPath(
        options.Folder
            ?? Path.Combine(Path.GetTempPath(), $"recoverkv-chaos-{Environment.ProcessId}-{Guid.NewGuid():N}"));

    /// <summary>How many nodes can be added to the first ones.</summary>
    private int Outside =>
        Wanted(FaultKind.AddNode) || Wanted(FaultKind.AddObserver) || Wanted(FaultKind.ReplaceNode) ? 2 : 0;

    public async Task<ChaosResult> RunAsync(CancellationToken cancellation)
    {
        Directory.CreateDirectory(_folder);
        var result = await RunInFolderAsync(cancellation);
        if (result.Outcome.HasPassed && options.Folder is null) Directory.Delete(_folder, recursive: true);
        else await output.WriteLineAsync($"histories and logs are in {_folder}");
        return result;
    }

    private async Task<ChaosResult> RunInFolderAsync(CancellationToken cancellation)
    {
        var began = DateTime.UtcNow;
        await using var network = await NetworkAsync();
        var preloads = new Preloads(
            Wanted(FaultKind.ClockJump) ? FakeTime.Library : null,
            Wanted(FaultKind.SlowDisk) || Wanted(FaultKind.FailingSync) ? await SlowDisk.CompileAsync(_folder) : null,
            Wanted(FaultKind.Distance) || Wanted(FaultKind.PacketLoss) ? await BadLink.CompileAsync(_folder) : null,
            // Read leases are not safe under this fault.
            Wanted(FaultKind.StoppedClocks) && !options.Leases ? await PausableClocks.CompileAsync(_folder) : null);
        await using var archive = new ArchiveDrill(_folder, network);
        var settings = (options.ShortJournal ? ForgetsSoon : Logged)
            + (options.Leases ? "\nread-mode = lease\n" : "")
            + (options.Archive ? await archive.PrepareAsync(options.Time) : "");
        await using var cluster = await ChaosCluster.StartAsync(
            options.Nodes, _folder, network, preloads, options.Tls, settings, etcd: options.EtcdClients > 0, Outside,
            options.UpgradeFrom);
        var kinds = Injector.Possible(cluster).Where(Wanted).ToList();
        if (kinds.Count == 0) throw new ChaosException("this machine can do none of these faults");
        await output.WriteLineAsync(
            $"{options.Nodes} nodes, {options.Clients + options.EtcdClients} client processes, "
            + $"{kinds.Count} kinds of faults; {network.Description}");
        if (await cluster.WaitAsync(cluster.IsWell, Nemesis.Timeout, cancellation) is null)
            throw new ChaosException($"the cluster did not start; see the logs in {_folder}");
        if (options.Auth) await EnableAuthAsync(cluster);
        await using var companions =
            new Companions(cluster, options.Contenders, new Random(options.Seed), options.EtcdClients);
        companions.Start();
        var clients = await LoadClients.StartAsync(cluster, options, _folder, output);
        var nemesis = new Nemesis(cluster, new Random(options.Seed), kinds, output);
        if (options.UpgradeFrom is { } release) await new RollingUpgrade(cluster, nemesis, output).RunAsync(release);
        else await nemesis.RunAsync(DateTime.UtcNow + options.Time, cancellation);

        var violations = new List<string>();
        if (nemesis.Violation is { } violation) violations.Add(violation);
        // The load goes on: while its writes are acknowledged, leases must end in time.
        if (nemesis.Violation is null) await companions.EndHoldersAsync();
        var history = await clients.EndAsync(violations);
        var readBacks = ReadBackCheck.Of(clients.ReadBacks, cluster.All.SelectMany(node => node.Restarts));
        if (options.EtcdClients > 0) violations.AddRange([.. EtcdUse.Of(history).Lacks, .. readBacks.Violations]);
        var whole = history;
        CoordinationResult? coordination = null;
        string? restores = null;
        if (nemesis.Violation is null)
        {
            await companions.EndWatchersAsync();
            await EndEqualAsync(cluster, violations);
            var call = MonotonicClock.Now;
            var dump = await Dump.TakeAsync(cluster);
            violations.AddRange(Dump.Missing(history, dump).Take(10));
            whole = [.. history, .. Dump.AsReads(history, dump, call, MonotonicClock.Now)];
            coordination = companions.Check(history, dump, nemesis.Records, HistoryTime);
            violations.AddRange(coordination.Violations);
            if (options.Archive)
                restores = await archive.CheckAsync(companions.BestWatcher, new Random(options.Seed), violations);
        }

        violations.AddRange(cluster.Differences.Take(10));
        violations.AddRange(cluster.All.Select(node => node.FrontError).OfType<string>());
        if (violations.Count > 0) await KeepDataAsync(cluster);
        var path = Path.Combine(_folder, "history.json");
        using (var file = new HistoryFile.Writer(path))
        {
            foreach (var entry in whole) file.Add(entry);
            file.End();
        }

        await output.WriteLineAsync($"checking {whole.Count} operations");
        var (wrong, verdict, decided) = HistoryChecks.Check(whole);
        violations.AddRange(wrong);
        if (verdict is not null)
            await File.WriteAllTextAsync(
                Path.Combine(_folder, "history.svg"), Picture.Of(verdict), CancellationToken.None);
        return new ChaosResult
        {
            Began = began,
            Took = DateTime.UtcNow - began,
            Network = network.Description,
            Kinds = kinds,
            History = history,
            Faults = nemesis.Records,
            Violations = violations,
            Decided = decided,
            ReadBacks = readBacks,
            Compared = cluster.Compared,
            FoldersMoved = nemesis.FoldersMoved,
            Starts = cluster.All.Sum(n => n.Starts),
            Checkpoints = cluster.All.Sum(n => n.Checkpoints),
            Transfers = cluster.All.Sum(n => n.Transfers),
            Coordination = coordination,
            Archive = restores,
        };
    }

    // The faults and the membership changes need the role root. The users of etcd's API share the load's keys, and each
    // has keys of its own.
    private async Task EnableAuthAsync(ChaosCluster cluster)
    {
        foreach (var user in options.EtcdUsers) cluster.Tls!.AddUser(user);
        string[][] commands =
        [
            ["user", "add", "root", "--no-password"],
            ["user", "add", CertificateFolder.Client, "--no-password", "--role", "root"],
            .. options.EtcdUsers.SelectMany(user => new string[][]
            {
                ["role", "add", user],
                ["role", "grant-permission", user, "readwrite", Words.Prefix, "--prefix"],
                ["role", "grant-permission", user, "readwrite", EtcdSideLoad.PrefixOf(user), "--prefix"],
                ["user", "add", user, "--no-password", "--role", user],
            }),
            ["auth", "enable"],
        ];
        foreach (var command in commands)
        {
            await Commands.RunAsync(cluster.Network.AtClients(
                Commands.Program("recoverkv", [.. command, "--contact", string.Join(',', cluster.Contacts)])));
        }
    }

    private bool Wanted(FaultKind kind) => options.Kinds?.Contains(kind)
        ?? (kind != FaultKind.LongSilence || options.Time >= TimeSpan.FromMinutes(30));

    private async Task<IChaosNetwork> NetworkAsync()
    {
        var possible = options.Namespaces != false && await NamespaceNetwork.IsPossibleAsync();
        if (options.Namespaces == true && !possible)
            throw new ChaosException(
                "network namespaces cannot be made here: they need root, and the programs ip and tc");
        var nodes = options.Nodes + Outside;
        return possible ? await NamespaceNetwork.CreateAsync(nodes) : new LoopbackNetwork(nodes);
    }

    /// <summary>Without writes, all replicas come to the same uid and have the same digest.</summary>
    private static async Task EndEqualAsync(ChaosCluster cluster, List<string> violations)
    {
        var equal = await cluster.WaitAsync(
            s => cluster.IsWell(s) && s.Nodes.DistinctBy(n => (n.Applied, n.Digest)).Count() == 1,
            TimeSpan.FromSeconds(30));
        if (equal is null)
        {
            violations.Add("the replicas do not end equal: "
                + string.Join(", ", cluster.Last.Nodes.Select(
                    n => $"{n.Node} {n.Mode} applied {n.Applied} digest {n.Digest:x16}")));
        }
    }

    /// <summary>The disks in memory go with the run; what is on them may explain a violation.</summary>
    private static async Task KeepDataAsync(ChaosCluster cluster)
    {
        foreach (var node in cluster.All) await Commands.TryAsync("cp", "-r", node.Folder, node.Folder + ".kept");
    }
}
