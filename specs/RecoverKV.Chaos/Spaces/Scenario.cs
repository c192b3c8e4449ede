using System.Diagnostics;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;

namespace RecoverKV.Chaos.Spaces;

/// <summary>Takes a pool through faults and procedures, and compares the data after each.</summary>
internal sealed class Scenario(
    ChaosPool pool, Tenant[] tenants, Findings findings, string folder, Random random, TextWriter output,
    ArchiveDrill? archive)
{
    public static readonly FaultKind[] Faults =
    [
        FaultKind.KillOne, FaultKind.KillSome, FaultKind.KillAll, FaultKind.Pause, FaultKind.PauseAll,
        FaultKind.CleanStop, FaultKind.Isolate, FaultKind.Halves, FaultKind.OneWay, FaultKind.OneLink,
        FaultKind.FromClients, FaultKind.FullDisk, FaultKind.FullDisks, FaultKind.SlowDisk, FaultKind.FailingSync,
        FaultKind.Throttle, FaultKind.SlowInput,
    ];

    private readonly Ledger _root = new(pool, "default"), _ledger = new(pool, "ledger");
    private readonly Nemesis _nemesis = new(pool.Cluster, random, Faults, output);
    private int _procedures;

    /// <summary>Starts the spares, and puts a space on them.</summary>
    public async Task PrepareAsync(int spares)
    {
        foreach (var node in pool.Cluster.Outside.Take(spares))
        {
            node.IsSpare = true;
            await pool.Cluster.AdmitAsync(node, keepsData: false, joinsItself: false);
            node.Start();
        }

        await pool.ConnectAdminAsync();
        await pool.UntilAsync(async () =>
        {
            var nodes = await pool.RetryAsync("list the nodes", () => pool.Admin.ListPoolNodesAsync());
            return nodes.Count(node => node.Problem is null) == pool.Cluster.Nodes.Count ? null : "nodes are missing";
        });
        await pool.RunAsync(["space", "create", _ledger.Name, "--quota", "16MiB"]);
        await MoveToSparesAsync();
        await CheckLedgersAsync();
    }

    /// <summary>Runs a fault or a procedure, with new certificates.</summary>
    public async Task RunAsync(string step)
    {
        pool.Cluster.Tls!.Exchange();
        if (!Enum.TryParse<FaultKind>(step, out var fault))
        {
            await OperateAsync(step);
            return;
        }

        await Task.Delay(random.Next(500, 2500));
        if (!await _nemesis.RoundAsync(fault)) throw new ChaosException(_nemesis.Violation!);
        foreach (var kind in _nemesis.Records[^1].Kinds) findings.Count($"Fault: {kind.Describe()}");
        await CheckLedgersAsync();
    }

    /// <summary>Waits until all nodes and spaces are ready. The tenants must be held, or have ended.</summary>
    public async Task SettleAsync()
    {
        await pool.SettleAsync([_ledger.Name, .. tenants.Select(tenant => tenant.Name)]);
        if (await pool.Cluster.WaitAsync(pool.Cluster.IsWell, Nemesis.Timeout) is null)
            throw new ChaosException($"not all nodes are well: {string.Join(", ", pool.Cluster.Last.Nodes.ToList())}");
    }

    /// <summary>Waits until the archive has the contents of the ledgers and of these spaces, which must be
    /// idle.</summary>
    public async Task CheckArchiveAsync(params IEnumerable<string> others)
    {
        if (archive is null) return;
        var (live, archived) = (Path.Combine(folder, "live.ndjson"), Path.Combine(folder, "archived.ndjson"));
        foreach (var space in others.Concat([_root.Name, _ledger.Name]))
        {
            await using var client = await pool.ConnectAsync(space);
            await pool.UntilAsync(async () =>
            {
                await pool.RepeatAsync(["dump", live, "--space", space]);
                var dump = archive.DumpAsync(space, client.ClusterId, archived);
                await dump.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return dump.Exception?.Message ?? (File.ReadLines(live).SequenceEqual(File.ReadLines(archived))
                    ? null
                    : $"the archive of {space} differs from the space");
            });
            findings.Count("Spaces equal to their archive");
        }
    }

    private async Task OperateAsync(string step)
    {
        await Task.WhenAll(tenants.Select(tenant => tenant.HoldAsync()));
        try
        {
            await SettleAsync();
            var (procedure, clock) = (Procedures.All[step], Stopwatch.StartNew());
            var files = Directory.CreateDirectory(Path.Combine(folder, $"{++_procedures}-{step}")).FullName;
            await procedure.RunAsync(new Procedures(pool, _root, _ledger, files, random));
            await SettleAsync();
            await Task.WhenAll(tenants.Select(tenant => tenant.ReadAllAsync()).Append(CheckLedgersAsync()));
            await CheckArchiveAsync();
            findings.Count($"Procedure: {procedure.Text}");
            await output.WriteLineAsync($"{DateTime.UtcNow:HH:mm:ss} {step}: took {clock.Elapsed.TotalSeconds:F0} s");
            await MoveToSparesAsync();
        }
        finally
        {
            foreach (var tenant in tenants) tenant.Release();
        }
    }

    private Task CheckLedgersAsync() => Task.WhenAll(_root.CheckAsync(), _ledger.CheckAsync());

    private async Task MoveToSparesAsync()
    {
        var nodes = await pool.NodesOfAsync(_ledger.Name);
        var spares = pool.Cluster.Nodes.Where(node => node.IsSpare).ToList();
        foreach (var (from, to) in nodes.Except(spares).Zip(spares.Except(nodes)))
            await pool.RunAsync(["space", "move", _ledger.Name, from.Name, to.Name]);
    }
}
