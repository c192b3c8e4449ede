using System.Collections.Concurrent;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.Load;

namespace RecoverKV.Chaos.Membership;

/// <summary>One change of the membership or of the sequencer. It is made as an operator would make it: each command is
/// repeated until it succeeds, whatever faults strike meanwhile.</summary>
internal sealed class MembershipChange : IAsyncDisposable
{
    private static readonly TimeSpan ObserverTime = TimeSpan.FromSeconds(10);

    private readonly ChaosCluster _cluster;
    private readonly ChaosNode? _leaver;
    private readonly ConcurrentQueue<ProbeResult> _probed = new();
    private readonly ReportingProcess? _probe;
    private readonly CancellationTokenSource _stop = new();
    private readonly string[]? _command;
    private Task _running = Task.CompletedTask;
    private volatile string _state = "";
    private long _removedAt = long.MaxValue;

    private MembershipChange(ChaosCluster cluster, string detail, string[]? command, ChaosNode? leaver = null)
    {
        (_cluster, Detail, _command, _leaver) = (cluster, detail, command, leaver);
        if (leaver is null) return;
        _probe = ReportingProcess.Start<ProbeResult>(
            cluster.Network.AtClients(Commands.Program("recoverkv-chaos", "probe", "--contact", leaver.Address)),
            (_, result) => _probed.Enqueue(result));
    }

    /// <summary>For the log.</summary>
    public string Detail { get; }

    /// <summary>Chooses the nodes of a change, and starts the new one unless it is to start late. Returns null if the
    /// cluster is too large or too small for it.</summary>
    public static async Task<MembershipChange?> PrepareAsync(ChaosCluster cluster, FaultKind kind, Random random)
    {
        var member = cluster.Sequencer is { } sequencer && kind != FaultKind.MoveSequencer && random.Next(3) == 0
            ? sequencer
            : cluster.Nodes[random.Next(cluster.Nodes.Count)];
        var name = member == cluster.Sequencer ? $"{member.Name}*" : member.Name;
        if (kind == FaultKind.MoveSequencer) return new(cluster, $"to {name}", ["sequencer", "move", member.Name]);
        if (kind == FaultKind.RemoveNode)
            return cluster.Nodes.Count > 3 ? new(cluster, name, ["member", "remove", member.Name], member) : null;
        if (cluster.Outside.Count == 0) return null;

        var node = cluster.Outside[random.Next(cluster.Outside.Count)];
        var keepsData = node.Starts > 0 && random.Next(2) == 0;
        var joinsItself = kind == FaultKind.AddNode && !keepsData && random.Next(2) == 0;
        await cluster.AdmitAsync(node, keepsData, joinsItself);
        var startsLate = !joinsItself && random.Next(3) == 0;
        if (!startsLate) node.Start();
        var detail = node.Name + (joinsItself ? " with --join" : "") + (keepsData ? " with its old data" : "")
            + (startsLate ? ", started late" : "");
        if (kind == FaultKind.AddObserver)
            return new(cluster, detail, ["member", "add", node.Name, node.Address, "--observer"]);
        return kind == FaultKind.AddNode
            ? new(cluster, detail, joinsItself ? null : ["member", "add", node.Name, node.Address])
            : new(cluster, $"{name} by {detail}", ["member", "replace", member.Name, node.Name, node.Address], member);
    }

    /// <summary>Begins to run the commands.</summary>
    public void Begin() => _running = RunAsync();

    /// <summary>Waits for the end of the change, once the faults are healed. Returns a violation, or null.</summary>
    public async Task<string?> FinishAsync()
    {
        _stop.CancelAfter(Nemesis.Timeout);
        try
        {
            await _running;
            if (_leaver is null) return null;
            _cluster.Dismiss(_leaver);
            _state = $"{_leaver.Name} does not say that it was removed";
            await UntilAsync(() => _probed.Any(result => result.Sent > _removedAt && result.SaysRemoved));
            return _probed.Any(result => result.Sent > _removedAt && result.ServedRead)
                ? $"{_leaver.Name} served a linearizable read after its removal"
                : null;
        }
        catch (OperationCanceledException)
        {
            return $"a change ({Detail}) was not complete {Nemesis.Timeout.TotalSeconds:F0} s after the last fault: "
                + _state;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_probe is not null) await _probe.DisposeAsync();
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        if (_command is not null) await RepeatAsync(_command);
        if (_command is [_, _, var observer, _, "--observer"])
        {
            // Meanwhile the clients of etcd's API read and watch there too.
            await RepeatAsync(["status", observer]);
            await Task.Delay(ObserverTime, _stop.Token);
            await RepeatAsync(["member", "promote", observer]);
        }

        if (_leaver is null) return;
        if (_command is [_, "replace", ..])
        {
            _state = $"{_leaver.Name} is still a member";
            await UntilAsync(() => _cluster.Last.Nodes is [_, ..] nodes && nodes.All(n => n.Node != _leaver.Name));
            // A status may show a view that is not active yet. This changes nothing, and waits for an active one.
            await RepeatAsync(["member", "list"]);
        }

        _removedAt = MonotonicClock.Now;
    }

    private async Task RepeatAsync(string[] command)
    {
        for (; ; await Task.Delay(200, _stop.Token))
        {
            var (code, _, error) = await Commands.TryAsync(_cluster.Network.AtClients(
                Commands.Program("recoverkv", [.. command, "--contact", string.Join(',', _cluster.Contacts)])));
            if (code == 0) return;
            _state = $"`{string.Join(' ', command)}` ended with {code}: {error.Trim()}";
        }
    }

    private async Task UntilAsync(Func<bool> condition)
    {
        while (!condition()) await Task.Delay(20, _stop.Token);
    }
}
