using System.Diagnostics;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>One seed of the check that no request escapes the memory account. It fills a node, and then floods it with
/// each method in turn.</summary>
/// <remarks>A flood fails if the node exits, if its live heap in the midst of the flood exceeds its account by more
/// than <see cref="Unreported"/>, or if another client's keep-alive fails. A node that has exited is started
/// again.</remarks>
internal sealed class FloodRun(FloodPlan plan, HeapOptions options, CancellationToken cancellation) : IAsyncDisposable
{
    private const long MiB = 1024 * 1024;

    // Half of the heap that the account leaves for garbage, and for what grows between two reports.
    private const long Unreported = 12 * MiB;

    private readonly string _folder = Directory.CreateTempSubdirectory("recoverkv-heap-").FullName;
    private readonly FloodPorts _ports = new(options.Port > 0 ? options.Port : Ports.Next(FloodPorts.Count + 2));
    private readonly List<HeapNode> _nodes = [];
    private readonly List<string> _violations = [];
    private volatile TaskCompletionSource<string> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async Task<HeapResult> RunAsync(IReadOnlyList<FloodedMethod> methods, TimeSpan duration)
    {
        var clock = Stopwatch.StartNew();
        string[] members = [.. Enumerable.Range(0, plan.Nodes)
            .Select(i => $"127.0.0.1:{_ports.Native + (i == 0 ? 0 : FloodPorts.Count + i - 1)}")];
        for (var i = 0; i < plan.Nodes; i++)
        {
            var settings = $"memory-limit = {FloodPlan.LimitMiB}MiB\n{(i == 0 ? _ports.Settings : "")}";
            _nodes.Add(new HeapNode(i, members, _folder, settings, null, what => _failure.TrySetResult(what)));
            _nodes[i].Start();
        }

        await using var client = await RecoverKvClient.ConnectAsync(members, Patience.Client(null), cancellation);
        await client.PutAsync("first", "", cancellation);
        await Bystander.OpenOriginalAsync(_ports, cancellation);
        var leases = await FloodData.FillAsync(client, plan.Fill, cancellation);
        options.Trace?.Invoke($"{clock.Elapsed.TotalSeconds:F0} s, {await _nodes[0].ProbeAsync("full", cancellation)}");
        foreach (var method in methods)
        {
            if (await ViolationAsync(method, client, leases, duration) is not { } violation) continue;
            _violations.Add($"{method.Name}: {violation}");
            options.Trace?.Invoke($"VIOLATION: {_violations[^1]}");
            if (!_failure.Task.IsCompleted) continue;
            foreach (var node in _nodes) await node.KillAsync();
            _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _nodes.ForEach(node => node.Start());
        }

        var logs = _violations.Count == 0 ? "" : $"; logs in {_folder}";
        return new HeapResult($"{methods.Count} methods, {clock.Elapsed.TotalSeconds:F0} s{logs}", _violations);
    }

    /// <summary>Ends the nodes. The logs of a failed run stay.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes) await node.DisposeAsync();
        foreach (var data in Directory.GetDirectories(_folder)) Directory.Delete(data, recursive: true);
        if (_violations.Count == 0) Directory.Delete(_folder, recursive: true);
    }

    private async Task<string?> ViolationAsync(FloodedMethod method, RecoverKvClient client, int leases, TimeSpan time)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var flooding = FloodAsync(method, client, leases, time, abandon.Token);
        try
        {
            await Task.WhenAny((Task)flooding, _failure.Task);
            return _failure.Task.IsCompleted ? await _failure.Task : await flooding;
        }
        catch (Exception e) when (e is RpcException or RecoverKvException or TimeoutException or InvalidDataException)
        {
            // A node that exits closes its connections first.
            await Task.WhenAny(_failure.Task, Task.Delay(2000, cancellation));
            return _failure.Task.IsCompleted ? await _failure.Task : $"another client has failed: {e.Message}";
        }
        finally
        {
            await abandon.CancelAsync();
            await ((Task)flooding).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<string?> FloodAsync(
        FloodedMethod method, RecoverKvClient client, int leases, TimeSpan time, CancellationToken abandon)
    {
        var clock = Stopwatch.StartNew();
        var revision = (await client.RangeAsync(new() { Range = KeyRange.Only("first") }, default, abandon)).Revision;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(abandon);
        using var bystander = new Bystander(_ports, client);
        var renewing = await bystander.StartAsync(end.Token, abandon);
        var flood = new Flood(plan, _ports, leases, revision, end.Token);
        var clients = Task.WhenAll(
            Enumerable.Range(0, plan.Connections).Select(i => Task.Run(() => method.CallAsync(flood, i), end.Token)));
        HeapReading reading;
        try
        {
            await Task.Delay(time, abandon);
            reading = await _nodes[0].ProbeAsync(method.Name, abandon);
        }
        finally
        {
            await end.CancelAsync();
            await clients.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (clients.Exception is { } broken) throw new ChaosException($"{method.Name}: {broken.InnerException}");
        await renewing;
        options.Trace?.Invoke(
            $"{method.Name}: live {reading.Live / MiB} MiB, account {reading.Account / MiB} MiB; keep-alive "
            + $"{bystander.Longest.TotalSeconds:F1} s; {flood.Outcomes}; {clock.Elapsed.TotalSeconds:F1} s");
        return reading.ViolationBeyond(Unreported);
    }
}
