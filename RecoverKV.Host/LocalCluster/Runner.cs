using System.Globalization;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Output;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Original;
using RecoverKV.Server.Store;
using Spectre.Console;

namespace RecoverKV.Host.LocalCluster;

/// <summary>Runs a local cluster until it is interrupted: a process per node, and what a person sees of it.</summary>
internal sealed class Runner
{
    private const int NoticesShown = 6;
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan LineInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LastWords = TimeSpan.FromSeconds(1);

    private readonly Terminal _terminal;
    private readonly LocalClusterOptions _options;
    private readonly LocalNodes _cluster;
    private readonly ClusterWatch _watch;
    private readonly Lock _lock = new();
    private readonly Queue<string> _notices = [];
    private readonly OutputQueue<string> _lines;
    private IReadOnlyList<Member> _foreign = [];
    private bool _muted;

    private Runner(Terminal terminal, LocalClusterOptions options)
    {
        _terminal = terminal;
        _options = options;
        _cluster = new LocalNodes(options, Notice);
        _watch = new ClusterWatch(_cluster, Notice, TellProcesses, Follow);
        _lines = new OutputQueue<string>(
            WriteLine, static count => $"({count} lines were dropped because the output was not read fast enough)");
    }

    private string Contact => string.Join(',', _cluster.Nodes.Select(n => n.Address));

    private bool ShowsTable => _terminal.OutputIsTerminal && !_options.Json;

    /// <summary>Runs a local cluster; returns the exit code.</summary>
    public static async Task<int> RunAsync(Terminal terminal, LocalClusterOptions options)
    {
        var runner = new Runner(terminal, options);
        // A wrong setting is told at once, not by nodes that do not come up, and before anything is deleted.
        var nodes = runner._cluster.Nodes;
        var settings = NodeConfig.Of(NodeConfigFile.Text(nodes[0], nodes, options), options.Settings);
        void Warn(string warning) => terminal.Error.WriteLine($"{Failures.Prefix}warning: {warning}");
        foreach (var warning in settings.Warnings.Prepend(options.DataWarning).OfType<string>()) Warn(warning);
        if (Actors.Storage.Disk.FileOwner.Warning(options.Data) is { } ownerWarning) Warn(ownerWarning);
        using var folder = DataFolder.Open(options);
        await runner._cluster.CheckPortsAsync();
        var apis = await runner.CheckApisAsync(settings, Warn);
        await using var grpc = options.GrpcPort > 0 ? await runner.TryServeGrpcAsync(settings, Warn) : null;
        if (grpc is not null) apis = apis with { Grpc = $"localhost:{options.GrpcPort}" };
        using var interrupt = new InterruptSource(runner._cluster.KillAll, hangUp: true);
        await runner.RunAsync(grpc, apis, interrupt.Token);
        return ExitCode.Done;
    }

    /// <summary>Checks the ports of the APIs that the nodes serve, and returns their addresses.</summary>
    private async Task<ApiAddresses> CheckApisAsync(NodeSettings settings, Action<string> warn)
    {
        var (actors, etcd, http) = (settings.ActorApi, settings.Etcd, settings.Http);
        var etcdPorts = etcd.Enabled ? await _cluster.CheckEtcdPortsAsync(warn) : [];
        var actorPorts = actors.Enabled ? await _cluster.CheckActorPortsAsync(warn) : [];
        var httpPorts = http.Enabled ? await _cluster.CheckHttpPortsAsync(warn) : [];
        return new ApiAddresses(
            etcdPorts.ConvertAll(port => Url(etcd.Tls, port)),
            actorPorts.ConvertAll(port => ActorEndpoint.StorePathOf(actors.Tls, actors.PublicHost, port)),
            httpPorts.ConvertAll(port => Url(http.Tls, port)), http.Console != ConsoleAccess.Off);

        static string Url(bool tls, int port) => $"{(tls ? "https" : "http")}://{LocalClusterOptions.Host}:{port}";
    }

    /// <summary>Returns null if the default port is taken. It is in the range that outgoing connections use.</summary>
    private async Task<GrpcEndpoint?> TryServeGrpcAsync(NodeSettings settings, Action<string> warn)
    {
        const string without = "the cluster runs without the gRPC endpoint";
        var others = _cluster.Nodes.SelectMany(
            node => new[] { _options.ActorPortOf(node), _options.EtcdPortOf(node), _options.HttpPortOf(node) });
        try
        {
            if (_options.IsGrpcPortRequired || !others.Contains(_options.GrpcPort))
                return await ServeGrpcAsync(settings);
            warn($"{without}: another API has the port {_options.GrpcPort}; choose another with --grpc-port");
        }
        catch (NodeFailedException e) when (!_options.IsGrpcPortRequired)
        {
            warn($"{without}: {e.Message}");
        }

        return null;
    }

    /// <summary>In this process and not in a node's: it stays whichever node dies. The nodes trust it
    /// because it has the secret and the certificate of the node with these settings.</summary>
    private Task<GrpcEndpoint> ServeGrpcAsync(NodeSettings settings) => GrpcEndpoint.StartAsync(new GrpcOptions
    {
        Host = "localhost",
        Port = _options.GrpcPort,
        PortSetting = "--grpc-port (0 disables gRPC)",
        Contact = [.. _cluster.Nodes.Select(n => n.Address)],
        Servers = new ServerNames(() => _cluster.Options.GrpcServers),
        Tls = settings.Tls.ForClient(),
        Credentials = settings.Grpc.Tls ? NodeCredentials.Of(settings) : null,
        User = settings.Grpc.User,
        Secret = ClusterSecret.ForDelegation(settings),
        ChaosSecret = _options.ChaosSecret,
        LongestWrite = GrpcOptions.LongestWriteOf(settings.FrameSize),
        // As the original did: meanwhile the others go on without it.
        Stopping = node => _cluster.ProcessOf(node)?.PauseOnce(RestartPause),
        Notice = entry => Notice(
            entry.Exception is null ? entry.Message : LogLines.Text(entry with { Source = "gRPC" })),
    });

    private async Task RunAsync(GrpcEndpoint? grpc, ApiAddresses apis, CancellationToken interrupt)
    {
        _lines.Add($"data in {Path.GetFullPath(_options.Data)}, contact {Contact}");
        foreach (var spare in _cluster.Spares) _lines.Add($"{spare.Id} is a spare at {spare.Address}");
        if (_options.ClientTls is { } tls)
            _lines.Add($"TLS, clients with --cacert {tls.Authority} --cert {tls.Certificate} --key {tls.Key}");
        var servers = string.Join(',', _options.GrpcServers.Select(s => s.Server));
        if (grpc is not null) _lines.Add($"gRPC on {apis.Grpc}, servers {servers}");
        foreach (var line in apis.Lines()) _lines.Add(line);
        _lines.Flush(LastWords);
        // A node that dies before it can be asked was not in service.
        foreach (var (_, process) in _cluster.Processes) process.Watched(0, answers: false, inService: false);
        var supervision = _cluster.RunAsync(interrupt);
        var watching = _watch.RunAsync(interrupt);
        var showing = ShowsTable
            ? Task.Run(() => ShowTableAsync(interrupt), CancellationToken.None)
            : ShowChangesAsync(apis, interrupt);
        // Whatever becomes of the output: the nodes are what this is for.
        await Task.Delay(Timeout.Infinite, interrupt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAny(showing, Task.Delay(LastWords, CancellationToken.None));
        _lines.Add("stopping all nodes");
        if (grpc is not null) await grpc.DisposeAsync();
        await watching;
        await supervision;
        _lines.Add("all nodes have stopped");
        _lines.Flush(LastWords);
    }

    private async Task ShowChangesAsync(ApiAddresses apis, CancellationToken interrupt)
    {
        var log = new ChangeLog();
        var isJsonDue = _options.Json;
        while (await IntervalAsync(LineInterval, interrupt))
        {
            var nodes = Snapshot();
            foreach (var line in log.Changes(nodes)) _lines.Add(line);
            if (!isJsonDue || !nodes.All(node => node.IsSettled)) continue;
            isJsonDue = false;
            Print(() => JsonOutput.Write(_terminal, json => apis.Write(json, _options, nodes)));
        }
    }

    private async Task ShowTableAsync(CancellationToken interrupt)
    {
        try
        {
            await AnsiConsole.Live(Draw()).StartAsync(async live =>
            {
                while (await IntervalAsync(RefreshInterval, interrupt)) live.UpdateTarget(Draw());
            });
        }
        catch (Exception e)
        {
            // The terminal may have been closed.
            _terminal.Error.WriteLine(
                $"{Failures.Prefix}cannot display the status table: {Failures.Describe(e)}; the nodes keep running");
        }
    }

    // With --json, standard output has nothing but the one object.
    private void WriteLine(string line) =>
        Print(() => (_options.Json ? _terminal.Error : _terminal.Out).WriteLine(line));

    private void Print(Action write)
    {
        try
        {
            write();
        }
        catch (IOException e) when (!_muted)
        {
            _muted = true;
            _terminal.Error.WriteLine($"{Failures.Prefix}{Failures.Describe(e)}; the nodes keep running");
        }
    }

    /// <summary>What the nodes say of themselves decides how soon their processes are started again.</summary>
    private void TellProcesses()
    {
        foreach (var node in Snapshot())
        {
            _cluster.ProcessOf(node.Id)
                ?.Watched(node.Pid, node.Status is not null, node.IsSettled || node.Mode == NodeMode.Ready);
        }
    }

    /// <summary>Runs the local nodes of a view.</summary>
    private void Follow(ClusterView view)
    {
        var nodes = view.Nodes.Concat(view.Learners).Where(node => !node.IsUnnamed)
            .Select(node => new Member(new NodeId(node.Node), node.Host, node.Port)).ToLookup(LocalNode.IsLocal);
        foreach (var node in nodes[false].Except(_foreign))
            Notice($"not starting {node}: `up` runs only node1 to node{LocalNode.MaxNumber} on 127.0.0.1");
        _foreign = [.. nodes[false]];
        // The last local node stays even if it was removed, because it leads clients to the others.
        if (nodes[true].Any() && _cluster.Follow([.. nodes[true]]))
            Notice($"the nodes have changed, contact {Contact}");
    }

    private Spectre.Console.Rendering.IRenderable Draw() => LiveTable.Draw(
        Snapshot(), Notices(), "Ctrl-C stops all nodes. In another terminal, try: recoverkv put KEY VALUE");

    /// <summary>Waits for the next refresh; false once interrupted.</summary>
    private static async Task<bool> IntervalAsync(TimeSpan interval, CancellationToken interrupt)
    {
        await Task.Delay(interval, interrupt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !interrupt.IsCancellationRequested;
    }

    private IReadOnlyList<NodeSnapshot> Snapshot()
    {
        var said = _watch.Latest;
        return [.. _cluster.Processes.Select(
            each => NodeSnapshot.Of(each.Node, each.Process, said.GetValueOrDefault(each.Node.Id)))];
    }

    private IReadOnlyList<string> Notices()
    {
        lock (_lock) return [.. _notices];
    }

    private void Notice(string text)
    {
        if (!ShowsTable)
        {
            _lines.Add(text);
            return;
        }

        lock (_lock)
        {
            if (_notices.Count == NoticesShown) _notices.Dequeue();
            _notices.Enqueue(string.Create(CultureInfo.InvariantCulture, $"{DateTime.Now:HH:mm:ss} {text}"));
        }
    }
}
