using System.CommandLine;
using System.Diagnostics.Metrics;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client.Network;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Grpc;
using RecoverKV.Server.Http;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Store;

namespace RecoverKV.Host.Commands;

/// <summary><c>node --config FILE</c>, or <c>node --name ID --address HOST:PORT --join HOST:PORT</c></summary>
internal static class NodeCommand
{
    public static Command Create(Terminal terminal)
    {
        var options = new NodeOptions();
        var stopWithInput = new Option<bool>("--stop-with-stdin")
        {
            Description = "Shut down when standard input is closed. Used by `up`.",
            Hidden = true,
        };
        var command = new Command("node", "Run one node, from a file or to join a cluster");
        foreach (var option in options.All) command.Add(option);
        command.Add(stopWithInput);
        command.SetAction((parsed, _) => RunAsync(terminal, options.Load(parsed), parsed.GetValue(stopWithInput)));
        return command;
    }

    private static async Task<int> RunAsync(Terminal terminal, NodeSettings settings, bool stopWithInput)
    {
        // From here on, everything on standard error goes through the log.
        var log = settings.CreateLog(terminal.WriteLogLine);
        UnhandledExceptionHandler.TryLog = TryLog;
        try
        {
            await ServeAsync(terminal, settings, log, stopWithInput);
            log.Close();
            return ExitCode.Done;
        }
        catch (Exception failure)
        {
            return UnhandledExceptionHandler.End(failure, TryLog);
        }

        bool TryLog(Exception failure) => log.CloseWith(
            new LoggedEvent(LogEvents.NodeFailed, Failures.Describe(failure))
            {
                Source = nameof(NodeCommand),
                Exception = failure,
            });
    }

    private static async Task ServeAsync(Terminal terminal, NodeSettings settings, NodeLogger log, bool stopWithInput)
    {
        var report = log.For(nameof(NodeCommand));
        foreach (var warning in settings.Warnings) report(new LoggedEvent(LogEvents.SettingWarning, warning));
        // Under `up` a Ctrl-C reaches the whole group of processes; the parent says when to leave.
        using var interrupt = new InterruptSource(ignoreInteractive: stopWithInput, hangUp: true);
        if (stopWithInput) WatchInput(terminal.Input, interrupt);
        GcTuner.Start();
        var isExported = settings.Http.Enabled || settings.Otlp.Endpoint is not null;
        using var meter = isExported ? new Meter(MetricsExport.MeterName) : null;
        var own = new NodeStore(settings, new NodeMetrics(meter));
        using var export = meter is null ? null : new MetricsExport(own, meter);
        // It outlives the node's last moments, in which its calls go to other nodes.
        await using var grpc = settings.Grpc.Enabled ? await NodeEndpoint.StartAsync(own, log.For("gRPC")) : null;
        await using var actors = settings.ActorApi.Enabled ? await ServeActorsAsync(terminal, own, log) : null;
        await using var etcd = settings.Etcd.Enabled ? await ServeEtcdAsync(own, log) : null;
        await using var http = settings.Http.Enabled ? await ServeHttpAsync(own, export!, log) : null;
        while (await RunOnceAsync(own, log, interrupt.Token) == NodeExit.Restart)
            report(new LoggedEvent(LogEvents.NodeRestarting, "restarting the node"));
    }

    private static async Task<IAsyncDisposable?> ServeActorsAsync(Terminal terminal, NodeStore own, NodeLogger log)
    {
        var settings = own.Settings;
        try
        {
            var endpoint = await ActorEndpoint.StartAsync(settings, log.For("actor API"), own.Metrics);
            // Nothing else tells which port was free.
            if (settings.ActorApi.Port == 0) terminal.Out.WriteLine($"actor API at {endpoint.StorePath}");
            return endpoint;
        }
        catch (NodeFailedException e) when (settings.ActorApi.IsOptional)
        {
            return RunWithout("the actor API", e, log);
        }
    }

    private static async Task<IAsyncDisposable?> ServeEtcdAsync(NodeStore own, NodeLogger log)
    {
        try
        {
            return await EtcdEndpoint.StartAsync(own, log.For("etcd API"));
        }
        catch (NodeFailedException e) when (own.Settings.Etcd.IsOptional)
        {
            return RunWithout("etcd's API", e, log);
        }
    }

    private static async Task<IAsyncDisposable?> ServeHttpAsync(NodeStore own, MetricsExport export, NodeLogger log)
    {
        try
        {
            return await HttpEndpoint.StartAsync(own, log.For("HTTP"), export);
        }
        catch (NodeFailedException e) when (own.Settings.Http.IsOptional)
        {
            return RunWithout("the HTTP port", e, log);
        }
    }

    private static IAsyncDisposable? RunWithout(string endpoint, Exception failure, NodeLogger log)
    {
        log.For(nameof(NodeCommand))(
            new LoggedEvent(LogEvents.EndpointUnavailable, $"this node runs without {endpoint}: {failure.Message}"));
        return null;
    }

    private static async Task<NodeExit> RunOnceAsync(NodeStore own, NodeLogger log, CancellationToken interrupt)
    {
        RecoverKvNode started;
        try
        {
            // With a callback, the start waits for a full disk instead of failing. The log already has its lines.
            started = await RecoverKvNode.StartAsync(
                own.Settings, NameResolver.System, notice: static _ => { }, interrupt, log, own.Metrics);
        }
        catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
        {
            return NodeExit.Left;
        }

        await using var node = started;
        own.Attach(node);
        var interrupted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = interrupt.Register(() => interrupted.TrySetResult());
        if (await Task.WhenAny(node.Completion, interrupted.Task) == interrupted.Task)
        {
            await node.LeaveAsync();
            return NodeExit.Left;
        }

        return await node.Completion;
    }

    /// <summary>A read of the standard input blocks its thread until the parent has gone.</summary>
    private static void WatchInput(Stream input, InterruptSource interrupt)
    {
        var thread = new Thread(() =>
        {
            var buffer = new byte[256];
            try
            {
                while (input.Read(buffer) > 0) { }
            }
            catch (IOException)
            {
                // It is closed, so there is no parent.
            }

            interrupt.Interrupt();
        })
        {
            IsBackground = true,
            Name = "standard input",
        };
        thread.Start();
    }
}
