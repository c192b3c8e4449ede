using System.CommandLine;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.ActorApi;
using RecoverKV.Host.Etcd;
using RecoverKV.Host.Grpc;
using RecoverKV.Host.Http;

namespace RecoverKV.Host.Commands;

/// <summary><c>node --config FILE [--set KEY=VALUE ...]</c></summary>
internal static class NodeCommand
{
    public static Command Create(Terminal terminal)
    {
        var config = Arguments.NeverEmpty(new Option<string>("--config")
        {
            Description = "The node's configuration file (HOCON).",
            HelpName = "FILE",
            Required = true,
        });
        var settings = SettingsOption.Create();
        var stopWithInput = new Option<bool>("--stop-with-stdin")
        {
            Description = "Shut down when standard input is closed. Used by `up`.",
            Hidden = true,
        };
        var command = new Command("node", "Run one node from a configuration file")
        {
            config, settings, stopWithInput,
        };
        command.SetAction((parsed, _) => RunAsync(
            terminal, NodeConfig.Load(parsed.GetRequiredValue(config), parsed.GetValue(settings) ?? []),
            parsed.GetValue(stopWithInput)));
        return command;
    }

    private static async Task<int> RunAsync(Terminal terminal, NodeSettings settings, bool stopWithInput)
    {
        foreach (var warning in settings.Warnings) terminal.Error.WriteLine($"{Failures.Prefix}warning: {warning}");
        // Under `up` a Ctrl-C reaches the whole group of processes; the parent says when to leave.
        using var interrupt = new InterruptSource(ignoreInteractive: stopWithInput, hangUp: true);
        if (stopWithInput) WatchInput(terminal.Input, interrupt);
        GcTuner.Start();
        var own = new OwnNode(settings);
        // It outlives the node's last moments, in which its calls go to other nodes.
        await using var grpc = settings.Grpc.Enabled ? await NodeEndpoint.StartAsync(own) : null;
        await using var actors = settings.ActorApi.Enabled ? await ServeActorsAsync(terminal, settings) : null;
        await using var etcd = settings.Etcd.Enabled ? await ServeEtcdAsync(terminal, own) : null;
        await using var http = settings.Http.Enabled ? await ServeHttpAsync(terminal, own) : null;
        while (await RunOnceAsync(own, interrupt.Token) == NodeExit.Restart)
            StderrLogger.Lines.Add("restarting the node");
        return ExitCode.Done;
    }

    private static async Task<IAsyncDisposable?> ServeActorsAsync(Terminal terminal, NodeSettings settings)
    {
        try
        {
            var endpoint = await ActorEndpoint.StartAsync(settings, StderrLogger.Lines.Add);
            // Nothing else tells which port was free.
            if (settings.ActorApi.Port == 0) terminal.Out.WriteLine($"actor API at {endpoint.StorePath}");
            return endpoint;
        }
        catch (CommandFailedException e) when (settings.ActorApi.IsOptional)
        {
            terminal.Error.WriteLine($"{Failures.Prefix}warning: this node runs without the actor API: {e.Message}");
            return null;
        }
    }

    private static async Task<IAsyncDisposable?> ServeEtcdAsync(Terminal terminal, OwnNode own)
    {
        try
        {
            return await EtcdEndpoint.StartAsync(own, StderrLogger.Lines.Add);
        }
        catch (CommandFailedException e) when (own.Settings.Etcd.IsOptional)
        {
            terminal.Error.WriteLine($"{Failures.Prefix}warning: this node runs without etcd's API: {e.Message}");
            return null;
        }
    }

    private static async Task<IAsyncDisposable?> ServeHttpAsync(Terminal terminal, OwnNode own)
    {
        try
        {
            return await HttpEndpoint.StartAsync(own, StderrLogger.Lines.Add);
        }
        catch (CommandFailedException e) when (own.Settings.Http.IsOptional)
        {
            terminal.Error.WriteLine($"{Failures.Prefix}warning: this node runs without the HTTP port: {e.Message}");
            return null;
        }
    }

    private static async Task<NodeExit> RunOnceAsync(OwnNode own, CancellationToken interrupt)
    {
        RecoverKvNode started;
        try
        {
            started = await RecoverKvNode.StartAsync(own.Settings, StderrLogger.Lines.Add, interrupt);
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
