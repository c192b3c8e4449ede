using System.Diagnostics;
using System.Globalization;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Network;
using RecoverKV.Simulation;

namespace RecoverKV.Chaos.Spaces;

/// <summary>Runs a <see cref="Scenario"/> while each <see cref="Tenant"/> uses the pool, and reports on it.</summary>
internal sealed class SpacesRun(TimeSpan time, int seed, string[] only, bool hasArchive, TextWriter output)
{
    // One more node takes the place of a member.
    private const int Members = 3, Spares = 2, Nodes = Members + Spares + 1, Tenants = 3;

    private readonly Findings _findings = new(output);
    private readonly Random _random = new(seed);

    /// <summary>The names of all faults and procedures.</summary>
    public static string[] Steps => [.. Scenario.Faults.Select(kind => $"{kind}"), .. Procedures.All.Keys];

    /// <summary>Creates the network, and runs this program in the clients' namespace, where it can reach the nodes. Its
    /// last argument is the id of this process. Returns its exit code.</summary>
    public static async Task<int> RunAtClientsAsync(string[] arguments, CancellationToken cancellation)
    {
        if (!await NamespaceNetwork.IsPossibleAsync())
            throw new ChaosException("this run needs network namespaces: root, and the programs ip and tc");
        await using var network = await NamespaceNetwork.CreateAsync(Nodes);
        var line = network.AtClients(Commands.Program("recoverkv-chaos", [.. arguments, $"{Environment.ProcessId}"]));
        using var process = Process.Start(line[0], line[1..]);
        await using var forwarding = cancellation.Register(() => Signals.Send(process.Id, Signals.Terminate));
        await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode;
    }

    public async Task<(string Text, Findings Findings)> RunAsync(int networkOwner, CancellationToken cancellation)
    {
        var folder = Directory.CreateTempSubdirectory("recoverkv-chaos-").FullName;
        await output.WriteLineAsync($"histories and logs are in {folder}, which is kept if the run fails");
        var slowDisk = await SlowDisk.CompileAsync(folder) ?? throw new ChaosException("this run needs a C compiler");
        var (network, clock) = (NamespaceNetwork.Of(networkOwner, Nodes), Stopwatch.StartNew());
        await using var archive = hasArchive ? new ArchiveDrill(folder, network) : null;
        var settings = ChaosRun.Logged + (archive is null ? "" : await archive.PrepareAsync(time));
        await using (var cluster = await ChaosCluster.StartAsync(
            Members, folder, network, new Preloads(null, slowDisk), tls: true, settings, outside: Nodes - Members))
        {
            var run = RunOnAsync(cluster, archive, folder, cancellation);
            await _findings.GuardAsync("pool", run, CancellationToken.None);
            _findings.Report("default", cluster.Differences);
            _findings.Report("front", cluster.All.Select(node => node.FrontError).OfType<string>());
        }

        if (_findings.Outcome.HasPassed) Directory.Delete(folder, recursive: true);
        return (Text(network.Description, clock.Elapsed), _findings);
    }

    private async Task RunOnAsync(
        ChaosCluster cluster, ArchiveDrill? archive, string folder, CancellationToken cancellation)
    {
        using CancellationTokenSource end = new(), abort = new();
        await using var log = new StreamWriter(Path.Combine(folder, "commands.log")) { AutoFlush = true };
        await using var pool = new ChaosPool(cluster, log, abort.Token);
        Tenant[] tenants =
            [.. Enumerable.Range(1, Tenants).Select(n => new Tenant(n, pool, _findings, new Random(_random.Next())))];
        var scenario = new Scenario(pool, tenants, _findings, folder, _random, output, archive);
        await scenario.PrepareAsync(Spares);
        var load = Task.WhenAll(tenants.Select(
            tenant => _findings.GuardAsync(tenant.Name, tenant.RunAsync(folder, end.Token), abort.Token)));
        foreach (var step in Draw().TakeWhile(_ => _findings.Violations is [] && !cancellation.IsCancellationRequested))
            await _findings.GuardAsync(step, scenario.RunAsync(step), abort.Token);

        // After a violation, a tenant may wait for a space that never serves again.
        if (_findings.Violations is not []) abort.CancelAfter(TimeSpan.FromSeconds(10));
        await Task.WhenAll(end.CancelAsync(), load);
        foreach (var tenant in tenants) tenant.Dispose();
        if (_findings.Violations is not []) return;
        await scenario.SettleAsync();
        await scenario.CheckArchiveAsync(tenants.Select(tenant => tenant.Name));
    }

    // The first round is completed even if the time is up, so that every step occurs.
    private IEnumerable<string> Draw()
    {
        var clock = Stopwatch.StartNew();
        for (var isFirst = true; isFirst || clock.Elapsed < time; isFirst = false)
        {
            var round = only is [] ? [.. Steps.OrderBy(_ => _random.Next())] : only;
            foreach (var step in round.TakeWhile(_ => isFirst || clock.Elapsed < time)) yield return step;
        }
    }

    private string Text(string network, TimeSpan duration)
    {
        var steps = only is [] ? "" : $" --steps {string.Join(' ', only)}";
        return string.Create(CultureInfo.InvariantCulture, $"""
            ## Chaos, key spaces

            ```sh
            dotnet run --project specs/RecoverKV.Chaos -c Release -- spaces{(hasArchive ? " --archive" : "")} \
              --minutes {time.TotalMinutes:0.##} --seed {seed}{steps}
            ```

            {Members} members and {Spares} spares with TLS, on one machine with {Environment.ProcessorCount} cores.
            Network: {network}.

            | Item | Result |
            |---|---|
            | Date | {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC |
            | Build | {Reports.Build} |
            | Outcome | **{_findings.Outcome}** |
            | Duration | {duration.TotalMinutes:F1} minutes |
            {_findings.Rows}
            """);
    }
}
