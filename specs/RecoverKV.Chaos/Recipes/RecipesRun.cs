using System.Collections.Concurrent;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Load;
using RecoverKV.Chaos.Network;
using RecoverKV.Chaos.Spaces;
using RecoverKV.Client;
using RecoverKV.Simulation;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.Recipes;

/// <summary>Injects rounds of faults into a cluster and into the <see cref="RecipesProcess"/>es that use it.</summary>
internal sealed class RecipesRun(ChaosCluster cluster, RecoverKvClient client, Random random, TextWriter output)
{
    private const int Nodes = 3, Applications = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly KeyRange s_range = KeyRange.Prefix(RecipesProcess.Prefix);

    private readonly Findings _findings = new(output);
    private readonly List<ReportingProcess> _applications = [];
    private readonly ConcurrentQueue<WatchEvent> _history = new();
    private readonly ConcurrentQueue<ViewReport> _views = new(), _reads = new();
    private readonly ConcurrentDictionary<int, ViewReport> _latest = new();
    private long _recorded;

    private ChaosNode Sequencer => cluster.Sequencer ?? cluster.Nodes[0];

    private ReportingProcess Leader => _applications.MaxBy(
        application => $"{application.Pid}" == _history.Last(change => change.Key == RecipesProcess.Leader).Text)!;

    /// <summary>Returns the report and the violations. The first round completes even if the time is up.</summary>
    public static async Task<(string Text, List<string> Violations)> RunAsync(
        TimeSpan time, int seed, int port, TextWriter output, CancellationToken cancellation)
    {
        var folder = Directory.CreateTempSubdirectory("recoverkv-recipes-").FullName;
        Findings findings;
        await using (var network = new LoopbackNetwork(Nodes, port))
        await using (var cluster = await ChaosCluster.StartAsync(Nodes, folder, network, new(null, null), tls: false))
        {
            if (await cluster.WaitAsync(cluster.IsWell, Timeout, cancellation) is null)
                throw new ChaosException($"the cluster did not start; see the logs in {folder}");
            await using var client = await RecoverKvClient.ConnectAsync(
                cluster.Contacts, new() { ConnectTimeout = Timeout, Deadline = Timeout }, CancellationToken.None);
            findings = await new RecipesRun(cluster, client, new Random(seed), output).CheckAsync(time, cancellation);
        }

        if (findings.Outcome.HasPassed) Directory.Delete(folder, recursive: true);
        else await output.WriteLineAsync($"the logs are in {folder}");
        return ($"""
            ## Recipes

            | Item | Result |
            |---|---|
            | Build | {Reports.Build} |
            | Seed | {seed} |
            | Outcome | **{findings.Outcome}** |
            {findings.Rows}
            """, findings.Violations);
    }

    private async Task<Findings> CheckAsync(TimeSpan time, CancellationToken cancellation)
    {
        using var end = new CancellationTokenSource();
        var recording = _findings.GuardAsync("history", RecordAsync(end.Token), end.Token);
        await _findings.GuardAsync("run", InjectAsync(time, cancellation), cancellation);
        foreach (var application in _applications) await application.DisposeAsync();
        var last = _views.Concat(_reads).Select(report => report.Revision).DefaultIfEmpty().Max();
        await _findings.GuardAsync("history", RecordedAsync(last), CancellationToken.None);
        await end.CancelAsync();
        await recording;

        _findings.Report("replicas", cluster.Differences);
        _findings.Report("history", RecipesCheck.Views(_history, _reads));
        _findings.Report("views", RecipesCheck.Views(_history, _views));
        _findings.Report("leaders", RecipesCheck.Leaders(_history));
        var tokens = _history.Where(change => change.Key == RecipesProcess.Token).ToList();
        _findings.Count("Fenced writes", tokens.Count);
        _findings.Count("Terms", tokens.DistinctBy(change => change.Text).Count());
        _findings.Count("Snapshots compared", _views.Count);
        _findings.Count("Registrations", _history.Count(
            change => change.Kind == WatchEventKind.Put && IsRegistration(change.Key)));
        return _findings;
    }

    private async Task InjectAsync(TimeSpan time, CancellationToken cancellation)
    {
        (string Name, Func<Task> Inject)[] faults =
        [
            ("kill the sequencer", () => KillAsync([Sequencer], OutlastAsync)),
            ("kill all nodes", () => KillAsync(cluster.Nodes, OutlastAsync)),
            ("kill the leader", () => RestartAsync(Leader)),
            ("kill all nodes and an application", () => KillAsync(cluster.Nodes, () => RestartAsync(_applications[0]))),
            ("pause the sequencer", () => PauseAsync([Sequencer.Pid], OutlastAsync)),
            ("pause all nodes", () => PauseAsync([.. cluster.Nodes.Select(node => node.Pid)], OutlastAsync)),
            ("pause the leader", () => PauseAsync([Leader.Pid], OutlastAsync)),
            ("compact past a paused application", () => PauseAsync([_applications[0].Pid], CompactAsync)),
            ("revoke all leases", RevokeAsync),
        ];
        while (_applications.Count < Applications) StartApplication();
        await RecoverAsync();
        var until = MonotonicClock.Now + time.TotalNanoseconds;
        for (var step = 0; step < faults.Length || MonotonicClock.Now < until; step++)
        {
            await Task.Delay(random.Next(2000), cancellation);
            if (step % faults.Length == 0) random.Shuffle(faults);
            var (name, inject) = faults[step % faults.Length];
            await output.WriteLineAsync($"{DateTime.UtcNow:HH:mm:ss} {name}");
            await inject();
            var healed = MonotonicClock.Now;
            await RecoverAsync();
            await output.WriteLineAsync($"  recovered in {(MonotonicClock.Now - healed) / 1e9:F1} s");
            _findings.Count($"Fault: {name}");
        }
    }

    private async Task RecoverAsync()
    {
        if (await cluster.WaitAsync(cluster.IsWell, Timeout) is null)
            throw new ChaosException(cluster.Nodes.FirstOrDefault(node => node.OwnExit is not null) is { } ended
                ? $"{ended.Name} ended by itself with exit code {ended.OwnExit}"
                : "the cluster did not recover");
        var since = (await client.RangeAsync(s_range)).Revision;
        string? missing = null;
        if (!await Poll.TryUntilAsync(async () => (missing = await FindMissingAsync(since)) is null, Timeout))
            throw new ChaosException($"{Timeout.TotalSeconds} s after the fault, {missing}");
    }

    private async Task<string?> FindMissingAsync(long since)
    {
        if (_applications.Find(application => application.HasEnded) is { } ended)
            throw new ChaosException($"application {ended.Pid} ended by itself: {ended.Error}");
        var (revision, items, _, _) = await client.RangeAsync(s_range);
        _reads.Enqueue(new(0, revision, RecipesCheck.Describe(items.Select(item => $"{item.Key}={item.Text}"))));
        if (!items.Any(item => item.Key == RecipesProcess.Token && item.ModRevision > since)) return "no leader writes";
        var registered = RecipesCheck.Describe(items.Where(item => IsRegistration(item.Key)).Select(item => item.Text));
        var running = RecipesCheck.Describe(_applications.Select(application => $"{application.Pid}"));
        if (registered != running) return $"[{registered}] are registered; expected [{running}]";
        foreach (var pid in _applications.Select(application => application.Pid))
        {
            if (_latest.GetValueOrDefault(pid) is not { IsCurrent: true } view || view.Revision <= since)
                return $"the view of {pid} is not current";
        }

        await RecordedAsync(revision);
        return null;
    }

    private static bool IsRegistration(Key key) => KeyRange.Prefix(RecipesProcess.Instances).Contains(key);

    private async Task RecordAsync(CancellationToken end)
    {
        await foreach (var change in client.WatchAsync(s_range, new() { FromRevision = 1, Progress = true }, end))
        {
            if (change.Kind != WatchEventKind.Progress) _history.Enqueue(change);
            if (change.IsLast) Volatile.Write(ref _recorded, change.Revision);
        }
    }

    private Task RecordedAsync(long revision) => Poll.UntilAsync(() => Volatile.Read(ref _recorded) >= revision);

    private void StartApplication() => _applications.Add(ReportingProcess.Start<ViewReport>(
        Commands.Program("recoverkv-chaos", "use-recipes", "--contact", string.Join(',', cluster.Contacts)),
        (_, report) => _views.Enqueue(_latest[report.Process] = report)));

    private async Task RestartAsync(ReportingProcess application)
    {
        _applications.Remove(application);
        await application.DisposeAsync();
        StartApplication();
        await OutlastAsync();
    }

    // Longer than the TTL, and sometimes than the deadline of a call.
    private Task OutlastAsync() => Task.Delay(RecipesProcess.TimeToLive * (1.25 + 2 * random.NextDouble()));

    private static async Task KillAsync(IReadOnlyList<ChaosNode> nodes, Func<Task> during)
    {
        await Task.WhenAll(nodes.Select(node => node.KillAsync()));
        await during();
        foreach (var node in nodes) node.Start();
    }

    private static async Task PauseAsync(int[] processes, Func<Task> during)
    {
        foreach (var pid in processes) Signals.Send(pid, Signals.Stop);
        await during();
        foreach (var pid in processes) Signals.Send(pid, Signals.Continue);
    }

    private async Task CompactAsync()
    {
        // Without the restart, the paused application would find the changes in its socket's buffer.
        await KillAsync(cluster.Nodes, () => Task.CompletedTask);
        await client.DeleteAsync(KeyRange.Between(RecipesProcess.Prefix + "0", RecipesProcess.Prefix + "9"));
        await client.PutAsync("other", "1");
        var revision = (await client.PutAsync("other", "2")).Revision;
        await RecordedAsync(revision);
        await client.CompactAsync(revision);
    }

    private async Task RevokeAsync()
    {
        foreach (var lease in await client.ListLeasesAsync())
        {
            try
            {
                await client.RevokeLeaseAsync(lease.Lease);
            }
            catch (LeaseUnknownException)
            {
                _findings.Count("Leases that ended before their revocation");
            }
        }
    }
}
