using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Host.LocalCluster;

/// <summary>The nodes of a local cluster, each in a process of its own that is started again whenever it
/// ends.</summary>
internal sealed class LocalNodes
{
    private readonly LocalClusterOptions _options;

    /// <summary>Starts nothing yet.</summary>
    /// <param name="options">What to run.</param>
    /// <param name="notice">Told of starts and ends, from any thread.</param>
    public LocalNodes(LocalClusterOptions options, Action<string> notice)
    {
        _options = options;
        Nodes = options.Plan();
        Processes = [.. Nodes.Select(n => new NodeProcess(n.Id, n.LogFile, () => Prepare(n), notice))];
    }

    /// <summary>The nodes.</summary>
    public IReadOnlyList<LocalNode> Nodes { get; }

    /// <summary>Their processes, in the same order.</summary>
    public IReadOnlyList<NodeProcess> Processes { get; }

    /// <summary>Makes sure that the ports of the nodes are free, or will be in a moment.</summary>
    /// <exception cref="CommandFailedException">One stays in use.</exception>
    public async Task CheckPortsAsync()
    {
        var clock = Stopwatch.StartNew();
        foreach (var node in Nodes)
        {
            while (!IsFree(node.Port))
            {
                if (clock.Elapsed >= _options.PortTimeout)
                    throw new CommandFailedException(
                        $"{node.Address} is in use: stop the process that listens on it, or choose other ports with "
                        + "--port");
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
            while (!IsFree(port) && clock.Elapsed < _options.PortTimeout / 4) await Task.Delay(100);
            if (IsFree(port) && port != _options.GrpcPort && Nodes.All(other => other.Port != port))
            {
                free.Add(port);
                continue;
            }

            var inUse = string.Create(CultureInfo.InvariantCulture, $"{LocalClusterOptions.Host}:{port} is in use");
            if (isRequired)
                throw new CommandFailedException(
                    $"{inUse}: stop the process that listens on it, or choose other ports with {option}");
            warn($"{inUse}, so {node.Id} runs without the {api}; choose other ports with {option}");
        }

        return free;
    }

    /// <summary>Runs all processes until <paramref name="stop"/> is cancelled and all have left.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(Processes.Select(p => p.RunAsync(stop)));

    /// <summary>Ends all processes at once, now or while they leave.</summary>
    public void KillAll()
    {
        foreach (var process in Processes) process.Kill();
    }

    /// <summary>The process of a node.</summary>
    public NodeProcess ProcessOf(string node) => Processes[Nodes.TakeWhile(n => n.Id != node).Count()];

    /// <summary>Writes the node's configuration, afresh at each start: the folder may have been wiped meanwhile.
    /// </summary>
    private ProcessStartInfo Prepare(LocalNode node)
    {
        NodeConfigFile.Write(node, Nodes, _options);
        List<string> arguments = ["node", "--config", node.ConfigFile, "--stop-with-stdin"];
        foreach (var setting in _options.Settings) arguments.AddRange(["--set", setting]);
        var start = ThisProgram.Start(arguments);
        // .NET keeps the code that it compiles twice in memory, to write it where it is not run: 18 MB, and a twentieth
        // of a start. That guards who is attacked through faults of native code; these nodes listen on loopback only.
        start.Environment.TryAdd("DOTNET_EnableWriteXorExecute", "0");
        return start;
    }

    private static bool IsFree(int port)
    {
        var listener = new TcpListener(IPAddress.Parse(LocalClusterOptions.Host), port);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.AddressAlreadyInUse)
        {
            return false;
        }
        catch (SocketException e)
        {
            throw new CommandFailedException(
                string.Create(
                    CultureInfo.InvariantCulture, $"cannot listen on {LocalClusterOptions.Host}:{port}: {e.Message}"));
        }
        finally
        {
            listener.Stop();
        }
    }
}
