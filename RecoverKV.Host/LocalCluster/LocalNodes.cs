using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Host.LocalCluster;

/// <summary>The nodes of a local cluster, each in a process of its own that is started again whenever it
/// ends.</summary>
internal sealed class LocalNodes
{
    private readonly Action<string> _notice;
    private readonly ConcurrentDictionary<string, Supervised> _started = [];
    private volatile LocalClusterOptions _options;
    private volatile Supervised[] _current, _spares;
    private CancellationToken _stop;

    /// <summary>Starts nothing yet.</summary>
    /// <param name="options">What to run.</param>
    /// <param name="notice">Told of starts and ends, from any thread.</param>
    public LocalNodes(LocalClusterOptions options, Action<string> notice)
    {
        (_options, _notice) = (options, notice);
        _current = [.. options.Plan().Select(Supervise)];
        _spares = [.. options.PlanSpares().Select(Supervise)];
    }

    /// <summary>The options, with the current nodes.</summary>
    public LocalClusterOptions Options => _options;

    /// <summary>The current nodes.</summary>
    public IReadOnlyList<LocalNode> Nodes => [.. _current.Select(each => each.Node)];

    /// <summary>The spares that have not become members.</summary>
    public IReadOnlyList<LocalNode> Spares => [.. _spares.Select(each => each.Node)];

    /// <summary>The current nodes with their processes.</summary>
    public IReadOnlyList<(LocalNode Node, NodeProcess Process)> Processes =>
        [.. _current.Select(each => (each.Node, each.Process))];

    /// <summary>Makes sure that the ports of the nodes are free, or will be in a moment.</summary>
    /// <exception cref="CommandFailedException">One stays in use.</exception>
    public async Task CheckPortsAsync()
    {
        var clock = Stopwatch.StartNew();
        foreach (var node in Nodes.Concat(Spares))
        {
            while (TryListen(node.Port) is { } error)
            {
                if (!IsInUse(error) || clock.Elapsed >= _options.PortTimeout)
                    throw Unavailable(node.Port, error, "--port");
                await Task.Delay(100);
            }
        }
    }

    /// <summary>Returns the ports on which nodes will serve the actor API.</summary>
    public Task<List<int>> CheckActorPortsAsync(Action<string> warn) =>
        CheckApiPortsAsync("actor API", "--actor-port", _options.ActorPortOf, _options.IsActorPortRequired, warn);

    /// <summary>Returns the ports on which nodes will serve etcd's API.</summary>
    public Task<List<int>> CheckEtcdPortsAsync(Action<string> warn) =>
        CheckApiPortsAsync("etcd API", "--etcd-port", _options.EtcdPortOf, _options.IsEtcdPortRequired, warn);

    /// <summary>Returns the HTTP ports that nodes will serve.</summary>
    public Task<List<int>> CheckHttpPortsAsync(Action<string> warn) =>
        CheckApiPortsAsync("HTTP port", "--http-port", _options.HttpPortOf, _options.IsHttpPortRequired, warn);

    /// <summary>Returns the ports on which nodes will serve an API, and warns of those that are in use.</summary>
    /// <param name="api">The name of the API.</param>
    /// <param name="option">The option that chooses its ports.</param>
    /// <param name="portOf">A node's port, or 0 if it does not serve the API.</param>
    /// <param name="isRequired">Whether the user chose the ports.</param>
    /// <param name="warn">Receives the warnings.</param>
    /// <exception cref="CommandFailedException">A port that the user chose is in use.</exception>
    private async Task<List<int>> CheckApiPortsAsync(
        string api, string option, Func<LocalNode, int> portOf, bool isRequired, Action<string> warn)
    {
        var clock = Stopwatch.StartNew();
        List<int> free = [];
        foreach (var node in Nodes.Where(node => portOf(node) > 0))
        {
            var port = portOf(node);
            // The nodes of an `up` that was just killed close this port a moment after their native one.
            while (TryListen(port) is not null && clock.Elapsed < _options.PortTimeout / 4) await Task.Delay(100);
            var isOwn = _options.IsGrpcPortRequired && port == _options.GrpcPort || Nodes.Any(n => n.Port == port);
            var error = isOwn ? new SocketException((int)SocketError.AddressAlreadyInUse) : TryListen(port);
            if (error is null) free.Add(port);
            else if (isRequired) throw Unavailable(port, error, option);
            else
                warn($"{Describe(port, error)}, so {node.Id} runs without the {api}; choose other ports with {option}");
        }

        return free;
    }

    /// <summary>Runs all processes until <paramref name="stop"/> is cancelled and all have left.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        _stop = stop;
        foreach (var each in _current.Concat(_spares)) Start(each);
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_started.Values.Select(each => each.Running));
    }

    /// <summary>Records these nodes in the data directory, stops those that are no longer among them, and starts the
    /// new ones. It is called while <see cref="RunAsync"/> runs, by one thread at a time.</summary>
    /// <returns>Whether any node was stopped or started.</returns>
    public bool Follow(IReadOnlyList<Member> members)
    {
        if (_options.Changed?.Nodes.SequenceEqual(members) is true) return false;
        var changed = new ChangedMembership(_options.Nodes, _options.Port, members);
        var options = _options with { Changed = changed };
        var (previous, plan) = (_current, options.Plan());
        // A spare that is added keeps its process.
        Supervised[] before = [.. previous, .. _spares.Where(spare => plan.Any(node => node.Id == spare.Node.Id))];
        options.MakeNodeCertificates(plan.Except(Nodes));
        changed.Write(options.Data);
        (_options, _spares) = (options, [.. _spares.Except(before)]);
        _current = [.. plan.Select(node => Array.Find(before, each => each.Node == node) ?? Supervise(node))];
        foreach (var gone in before.Except(_current))
        {
            if (plan.All(node => node.Id != gone.Node.Id))
                _notice($"{gone.Node.Id} was removed; stopping it, its data stays in {gone.Node.Folder}");
            gone.Removed.SetResult();
        }

        foreach (var added in _current.Except(before)) Start(added);
        return !previous.SequenceEqual(_current);
    }

    /// <summary>Ends all processes at once, now or while they leave.</summary>
    public void KillAll()
    {
        foreach (var each in _current.Union(_started.Values)) each.Process.Kill();
    }

    /// <summary>The process of a current node, or null if there is no such node.</summary>
    public NodeProcess? ProcessOf(string node) => Array.Find(_current, each => each.Node.Id == node)?.Process;

    private Supervised Supervise(LocalNode node) =>
        new(node, new NodeProcess(node.Id, node.LogFile, () => Prepare(node), _notice));

    private void Start(Supervised next)
    {
        next.Running = RunAfterAsync(_started.GetValueOrDefault(next.Node.Id)?.Running ?? Task.CompletedTask);
        _started[next.Node.Id] = next;

        // The previous process of the node holds its data directory until it has left.
        async Task RunAfterAsync(Task previous)
        {
            await previous;
            using var end = CancellationTokenSource.CreateLinkedTokenSource(_stop);
            var running = next.Process.RunAsync(end.Token);
            await Task.WhenAny(running, next.Removed.Task);
            await end.CancelAsync();
            await running;
        }
    }

    /// <summary>Writes the node's configuration, afresh at each start: the folder may have been wiped meanwhile.
    /// </summary>
    private ProcessStartInfo Prepare(LocalNode node)
    {
        NodeConfigFile.Write(node, Nodes, _options, Spares.Contains(node));
        List<string> arguments = ["node", "--config", node.ConfigFile, "--stop-with-stdin"];
        foreach (var setting in _options.Settings) arguments.AddRange(["--set", setting]);
        var start = ThisProgram.Start(arguments);
        // .NET keeps the code that it compiles twice in memory, to write it where it is not run: 18 MB, and a twentieth
        // of a start. That guards who is attacked through faults of native code; these nodes listen on loopback only.
        start.Environment.TryAdd("DOTNET_EnableWriteXorExecute", "0");
        return start;
    }

    /// <summary>Why a port cannot be opened, or null if it can. It may be in use, or reserved by the system.</summary>
    private static SocketException? TryListen(int port)
    {
        using var listener = new TcpListener(IPAddress.Parse(LocalClusterOptions.Host), port);
        try
        {
            listener.Start();
            return null;
        }
        catch (SocketException e)
        {
            return e;
        }
    }

    private static bool IsInUse(SocketException error) => error.SocketErrorCode is SocketError.AddressAlreadyInUse;

    private static string Describe(int port, SocketException error) => IsInUse(error)
        ? $"{LocalClusterOptions.Host}:{port} is in use"
        : $"cannot listen on {LocalClusterOptions.Host}:{port}: {error.Message}";

    private static CommandFailedException Unavailable(int port, SocketException error, string option) => new(
        Describe(port, error)
        + $"{(IsInUse(error) ? ": stop the process that listens on it, or" : ";")} choose other ports with {option}");

    private sealed class Supervised(LocalNode node, NodeProcess process)
    {
        public LocalNode Node => node;

        public NodeProcess Process => process;

        public TaskCompletionSource Removed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Running { get; set; } = Task.CompletedTask;
    }
}
