using System.Collections.Concurrent;
using System.Diagnostics;
using RecoverKV.Client;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.Heap;

/// <summary>How seeds are run.</summary>
/// <param name="Probes">False for a program without the heap probe.</param>
/// <param name="Cgroups">False to use the setting where a seed has drawn a cgroup.</param>
/// <param name="Port">The first node's port; 0 for any that are free.</param>
/// <param name="Trace">Receives each phase and each reading.</param>
internal sealed record HeapOptions(bool Probes = true, bool Cgroups = true, int Port = 0, Action<string>? Trace = null);

/// <summary>What a seed has shown.</summary>
internal sealed record HeapResult(string Summary, IReadOnlyList<string> Violations);

/// <summary>
/// One seed of the check that a node can remove and replay whatever it has accepted, and that its account of memory
/// covers its live heap. It fills real nodes until they refuse, removes the data, and kills them.
/// </summary>
/// <remarks>
/// Each of its two rounds fills every space, removes data, restarts all nodes, reads all data, and compacts. The seed
/// fails if a live heap exceeds its account or an account the heap limit, if a node exits or logs a lack of memory, if
/// a removal is refused, or if acknowledged data is wrong. One seed in eight runs each node in a cgroup, which needs
/// root on Linux. Elsewhere such a seed fails as NOT RUN, unless <c>--no-cgroups</c> is passed.
/// </remarks>
internal sealed class HeapRun : IAsyncDisposable
{
    private const long MiB = 1024 * 1024;

    private readonly string _folder = Directory.CreateTempSubdirectory("recoverkv-heap-").FullName;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ConcurrentQueue<string> _violations = [];
    private readonly List<HeapNode> _nodes = [];
    private readonly List<FilledSpace> _spaces = [];
    private readonly List<HeapReading> _readings = [];
    private readonly HeapPlan _plan;
    private readonly HeapOptions _options;
    private readonly CancellationTokenSource _end;
    private readonly string[] _contacts;
    private readonly HeapClients _clients;
    private volatile string _phase = "";
    private int _mostKeys;

    private HeapRun(HeapPlan plan, HeapOptions options, CancellationToken cancellation)
    {
        (_plan, _options) = (plan, options);
        _end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var first = options.Port > 0 ? options.Port : Ports.Next(plan.Nodes);
        _contacts = [.. Enumerable.Range(first, plan.Nodes).Select(port => $"127.0.0.1:{port}")];
        _clients = new HeapClients(_contacts, plan, _end.Token);
    }

    /// <exception cref="ChaosException">The seed needs a cgroup, and none can be created.</exception>
    public static async Task<HeapResult> RunAsync(HeapPlan plan, HeapOptions options, CancellationToken cancellation)
    {
        var run = new HeapRun(plan, options, cancellation);
        await using (run)
        {
            try
            {
                await run.RunAsync();
            }
            catch (Exception e) when (e is RecoverKvException or TimeoutException or InvalidDataException)
            {
                run.Fail($"{e.GetType().Name}: {e.Message}");
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested && !run._violations.IsEmpty)
            {
                // A node has failed.
            }
        }

        return new HeapResult(run.Summary(), [.. run._violations]);
    }

    /// <summary>Ends the nodes. The logs of a failed run stay.</summary>
    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _clients.DisposeAsync();
        foreach (var node in _nodes) await node.DisposeAsync();
        _end.Dispose();
        foreach (var data in Directory.GetDirectories(_folder)) Directory.Delete(data, recursive: true);
        if (_violations.IsEmpty) Directory.Delete(_folder, recursive: true);
    }

    private async Task RunAsync()
    {
        int? cgroup = _plan.HasCgroup && _options.Cgroups ? _plan.LimitMiB : null;
        // With auto, nodes on one host would each take only a share of their own cgroup.
        var limit = cgroup is not null && _plan.Nodes == 1 ? "auto" : $"{_plan.LimitMiB}MiB";
        var settings = $"memory-limit = {limit}, overbook.memory = {(_plan.Spaces > 1 ? 4 : 1)}";
        for (var i = 0; i < _plan.Nodes; i++) _nodes.Add(new HeapNode(i, _contacts, _folder, settings, cgroup, Fail));
        await PhaseAsync("start", StartAsync);
        await PhaseAsync("spaces, leases, watches and users", PrepareAsync);
        if (_plan.Sessions > 0) await PhaseAsync("sessions", _clients.RunJobsAsync);
        if (_plan is { Sessions: > 0, SessionsVanish: true }) await PhaseAsync("vanished sessions", RestartAsync);
        foreach (var round in _plan.Rounds) await RunAsync(round);
        await PhaseAsync("delete of the rest", () => EachAsync(space => space.DeleteAsync(100)));
        await PhaseAsync("last write", () => EachAsync(space => space.WriteAsync()));
    }

    private async Task RunAsync(HeapRound round)
    {
        var (name, absentee) = ($"{round.Removal}", _nodes[_plan.Absentee]);
        var expiry = new TaskCompletionSource();
        List<Task> holders = [];
        if (round.Removal == Removal.Expiry)
            foreach (var space in _spaces) holders.Add(await space.HoldExpiringAsync(expiry.Task));

        if (round.Absence.HasFlag(Absence.Fill)) await absentee.KillAsync();
        await PhaseAsync($"{name}: fill", () => EachAsync(space => space.FillAsync(round)));
        _mostKeys = Math.Max(_mostKeys, _spaces.Sum(space => space.Keys));
        if (round.Absence == Absence.Fill) await PhaseAsync($"{name}: catching up with the fill", StartNodesAsync);
        if (round.RestartsFull) await PhaseAsync($"{name}: restart when full", RestartAsync);

        if (round.Absence.HasFlag(Absence.Removal)) await absentee.KillAsync();
        expiry.SetResult();
        await Task.WhenAll(holders);
        await PhaseAsync($"{name}: removal", () => EachAsync(space => space.RemoveAsync(round)));
        if (!absentee.IsRunning) await PhaseAsync($"{name}: catching up with the removal", StartNodesAsync);
        await PhaseAsync($"{name}: restart", async () =>
        {
            await RestartAsync();
            await EachAsync(space => space.VerifyAsync());
            await _clients.VerifyAsync(_spaces[0].Client);
        });
        await PhaseAsync($"{name}: compaction", async () =>
        {
            await EachAsync(space => space.CompactAsync());
            if (round.Removal != Removal.Revert) await EachAsync(space => space.WriteAsync());
        });
    }

    /// <summary>Runs a phase, waits until the nodes rest, and probes them.</summary>
    private async Task PhaseAsync(string phase, Func<Task> run)
    {
        _phase = phase;
        await run();
        var running = _nodes.FindAll(node => node.IsRunning);
        await EachAsync(space => space.SettleAsync([.. running.Select(node => node.Name)]));
        _options.Trace?.Invoke($"{_clock.Elapsed.TotalSeconds:F1} s, {phase}: {_spaces.Sum(s => s.Keys)} keys");
        if (_options.Probes) _readings.AddRange(await Task.WhenAll(running.Select(ProbeAsync)));
    }

    private async Task<HeapReading> ProbeAsync(HeapNode node)
    {
        var reading = await node.ProbeAsync(_phase, _end.Token);
        _options.Trace?.Invoke($"  {reading}");
        if (reading.ViolationBeyond(0) is not { } violation) return reading;
        // The second reading only shows whether the excess lasts.
        await Task.Delay(TimeSpan.FromSeconds(3), _end.Token);
        _violations.Enqueue($"{violation}; {await node.ProbeAsync("3 s later", _end.Token)}");
        return reading;
    }

    private async Task StartAsync()
    {
        await StartNodesAsync();
        _spaces.Add(new FilledSpace("default", await _clients.ConnectAsync(null), _plan, _end.Token));
    }

    private async Task PrepareAsync()
    {
        var admin = _spaces[0].Client;
        for (var i = 0; i < _plan.Spaces; i++)
        {
            var name = $"s{i}";
            var quota = _plan.LimitMiB * MiB / 16;
            await admin.CreateSpaceAsync(name, new() { QuotaBytes = quota, Replicas = _plan.Nodes }, null, _end.Token);
            _spaces.Add(new FilledSpace(name, await _clients.ConnectAsync(name), _plan, _end.Token));
            await _spaces[^1].GrantAsync(Math.Min(_plan.Leases, 10));
            await _clients.WatchAsync(name, Math.Min(_plan.Watches, 10));
        }

        await _spaces[0].GrantAsync(_plan.Leases);
        await _clients.WatchAsync(null, _plan.Watches);
        await _clients.AddUsersAsync(admin);
    }

    private Task StartNodesAsync()
    {
        _nodes.ForEach(node => node.Start());
        return Task.CompletedTask;
    }

    // A node that is absent stays so.
    private async Task RestartAsync()
    {
        var running = _nodes.FindAll(node => node.IsRunning);
        await Task.WhenAll(running.Select(node => node.KillAsync()));
        await _clients.EndJobsAsync();
        running.ForEach(node => node.Start());
    }

    private Task EachAsync(Func<FilledSpace, Task> act) => Task.WhenAll(_spaces.Select(act));

    // Only the first failure counts, because the others follow from it.
    private void Fail(string what)
    {
        lock (_violations)
        {
            if (_end.IsCancellationRequested) return;
            _violations.Enqueue($"{_phase}: {what}");
            _ = _end.CancelAsync();
        }
    }

    private string Summary()
    {
        var heap = _readings.MaxBy(reading => reading.Live) is { } top
            ? $"largest live heap {top.Live / (double)MiB:F1} MiB, account {top.Account / (double)MiB:F1} MiB, "
                + $"account/live {top.Account / (double)top.Live:F2} ({top.Place})"
            : "heap not probed";
        return $"{_mostKeys} keys, {heap}, {_clock.Elapsed.TotalSeconds:F0} s"
            + (_plan.HasCgroup && !_options.Cgroups ? "; the cgroup was left out" : "")
            + (_violations.IsEmpty ? "" : $"; logs in {_folder}");
    }
}
