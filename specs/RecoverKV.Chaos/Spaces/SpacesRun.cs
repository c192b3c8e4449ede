using System.Globalization;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Chaos.Network;
using RecoverKV.Simulation;

namespace RecoverKV.Chaos.Spaces;

/// <summary>Injects faults into a pool while each <see cref="Tenant"/> creates, moves and deletes key spaces.</summary>
internal sealed class SpacesRun(TimeSpan time, int seed, TextWriter output)
{
    private const int Nodes = 4;

    private static readonly FaultKind[] Kinds =
    [
        FaultKind.KillOne, FaultKind.KillSome, FaultKind.KillAll, FaultKind.Pause, FaultKind.PauseAll,
        FaultKind.CleanStop, FaultKind.Isolate, FaultKind.Halves, FaultKind.OneWay, FaultKind.OneLink,
        FaultKind.FromClients,
    ];

    private readonly List<SpaceLife> _lives = [];
    private readonly List<string> _violations = [];

    public async Task<(string Text, List<string> Violations)> RunAsync(CancellationToken cancellation)
    {
        var folder = Directory.CreateTempSubdirectory("recoverkv-chaos-").FullName;
        await output.WriteLineAsync($"histories and logs are in {folder}, which is kept if the run fails");
        var text = await RunInAsync(folder, cancellation);
        if (_violations.Count == 0) Directory.Delete(folder, recursive: true);
        return (text, _violations);
    }

    private async Task<string> RunInAsync(string folder, CancellationToken cancellation)
    {
        if (!await NamespaceNetwork.IsPossibleAsync())
            throw new ChaosException("this run needs network namespaces: root, and the programs ip and tc");
        await using var network = await NamespaceNetwork.CreateAsync(Nodes);
        await using var cluster = await ChaosCluster.StartAsync(
            Nodes, folder, network, new Preloads(null, null), tls: false, ChaosRun.Logged);
        if (await cluster.WaitAsync(cluster.IsWell, Nemesis.Timeout, cancellation) is null)
            throw new ChaosException($"the cluster did not start; see the logs in {folder}");
        await using var tenants = ReportingProcess.Start<SpaceLife>(
            network.AtClients(Commands.Program(
                "recoverkv-chaos", "tenants", "--contact", string.Join(',', cluster.Contacts), "--history", folder,
                "--seed", $"{seed}")),
            (_, life) => Record(life));
        var nemesis = new Nemesis(cluster, new Random(seed), Kinds, output);
        await nemesis.RunAsync(DateTime.UtcNow + time, cancellation);
        await tenants.EndAsync(TimeSpan.FromMinutes(4));

        if (nemesis.Violation is { } violation) _violations.Add(violation);
        if (_lives.Count(life => life.Nodes.Length > 0) != Tenant.Count)
            _violations.Add($"not every tenant ended with a ready space. {tenants.Error}");
        else if (await cluster.WaitAsync(_ => cluster.Nodes.All(IsTidy), Nemesis.Timeout, CancellationToken.None)
            is null)
        {
            _violations.Add("the directories do not match the replicas: " + string.Join(
                "; ", cluster.Nodes.Select(node => $"{node.Name} has {string.Join(", ", DirectoriesOf(node))}")));
        }

        _violations.AddRange(cluster.Differences.Take(10));
        _violations.AddRange(cluster.All.Select(node => node.FrontError).OfType<string>());
        var (operations, undecided) = CheckHistories();
        return string.Create(CultureInfo.InvariantCulture, $"""
            ## Chaos, key spaces

            ```sh
            dotnet run --project specs/RecoverKV.Chaos -c Release -- spaces \
              --minutes {time.TotalMinutes:0.##} --seed {seed} --results {ResultsPage.Location}
            ```

            {Nodes} nodes on one machine with {Environment.ProcessorCount} cores. Network: {network.Description}.

            | Item | Result |
            |---|---|
            | Date | {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC |
            | Build | {ResultsPage.Build} |
            | Outcome | **{(_violations.Count == 0 ? "no violation" : $"{_violations.Count} violations")}** |
            | Spaces, under {Tenant.Count} names | {_lives.Count} |
            | Spaces deleted | {_lives.Count(life => life is { Nodes: [], Failure: null })} |
            | Moves completed | {_lives.Sum(life => life.Moves)} |
            | Operations checked | {operations:N0} |
            | Histories with an undecided part | {undecided} |

            """) + string.Concat(Kinds.Select(
                kind => $"| Fault: {kind.Describe()} | {nemesis.Records.Count(r => r.Kinds.Contains(kind))} |\n"));
    }

    private void Record(SpaceLife life)
    {
        _lives.Add(life);
        if (life.Failure is not null) _violations.Add($"{life.Name}: {life.Failure}");
        var end = life.Failure ?? $"{(life.Nodes is [] ? "deleted" : "ready")} after {life.Moves} moves";
        output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {life.Name}: {end}");
    }

    private (int Operations, int Undecided) CheckHistories()
    {
        var (operations, undecided) = (0, 0);
        foreach (var path in _lives.Select(life => life.History).Where(File.Exists))
        {
            var history = HistoryFile.Read(path);
            var (wrong, _, decided) = HistoryChecks.Check(history);
            _violations.AddRange(wrong.Select(line => $"{path}: {line}"));
            operations += history.Count;
            if (!decided) undecided++;
        }

        return (operations, undecided);
    }

    // A node has one directory, NAME.ID, for each of its replicas, and no other.
    private bool IsTidy(ChaosNode node) => DirectoriesOf(node).Select(name => name.Split('.')[0]).Order()
        .SequenceEqual(_lives.Where(life => life.Nodes.Contains(node.Name)).Select(life => life.Name).Order());

    private static IEnumerable<string> DirectoriesOf(ChaosNode node) =>
        new DirectoryInfo(Path.Combine(node.Folder, "data", "spaces")) is { Exists: true } spaces
            ? spaces.GetDirectories().Select(directory => directory.Name)
            : [];
}
