using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Native;
using RecoverKV.Server;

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
        var check = new Option<bool>("--check")
        {
            Description = "Report all that would prevent the start, and exit. Changes nothing.",
        };
        var clients = new Option<string[]>("--client-cert")
        {
            Description = "With --check: try a client's certificate on etcd's port. Can be repeated.",
            HelpName = "FILE",
        };
        var command = new Command("node", "Run one node, from a file or to join a cluster");
        command.With(options.All);
        command.Add(check);
        command.Add(clients);
        command.Add(stopWithInput);
        command.SetAction((parsed, _) =>
        {
            var files = parsed.GetValue(clients) ?? [];
            if (parsed.GetValue(check)) return CheckAsync(terminal, options, parsed, files);
            if (files.Length > 0) throw new UsageException("--client-cert needs --check");
            try
            {
                return RunAsync(terminal, options.Load(parsed, terminal.Input), parsed.GetValue(stopWithInput));
            }
            catch (InvalidSettingsException e) when (e.IsTransient)
            {
                // A service manager does not restart a node after a usage error.
                throw new CommandFailedException(e.Message);
            }
        });
        return command;
    }

    private static async Task<int> CheckAsync(
        Terminal terminal, NodeOptions options, ParseResult parsed, string[] clients)
    {
        var check = new NodeCheck { ClientCertificates = clients };
        NodeSettings? settings = null;
        check.Try(() => settings = options.Load(parsed, terminal.Input, check.Report));
        if (settings is not null) await check.RunAsync(settings);
        check.Try(OpenFileLimit.CheckForNode);

        Warnings.Print(terminal, check.Warnings);
        foreach (var problem in check.Problems.Select(Failures.Describe).Distinct())
            terminal.Error.WriteLine(Failures.Prefix + problem);
        if (check.Problems.Exists(e => e is InvalidSettingsException { IsTransient: false })) return ExitCode.Usage;
        if (settings is null || check.Problems.Count > 0) return ExitCode.NotDone;
        terminal.Out.WriteLine(
            $"{settings.Self.Node} passed the check. It has {ByteSize.Down(settings.Memory.Limit)} of memory, of which "
            + $"{ByteSize.Down(settings.Quota.Memory)} are for keys and values.");
        if (clients.Length > 0) terminal.Out.WriteLine("etcd's port accepts each --client-cert.");
        if (check.InUse.Count > 0)
            terminal.Out.WriteLine(
                $"In use now: {string.Join(", ", check.InUse)}. Whatever listens there must stop before the start.");
        return ExitCode.Done;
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
            var code = UnhandledExceptionHandler.End(failure, TryLog);
            return failure is InvalidSettingsException { IsTransient: false } ? code : ExitCode.NotDone;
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
        OpenFileLimit.CheckForNode();
        if (FileOwner.Warning(settings.Data) is { } warning)
            log.For(nameof(NodeCommand))(new LoggedEvent(LogEvents.SettingWarning, warning));
        OutOfMemoryExit.Install(settings);
        // Under `up` a Ctrl-C reaches the whole group of processes; the parent says when to leave.
        using var interrupt = new InterruptSource(ignoreInteractive: stopWithInput, hangUp: true);
        if (stopWithInput) WatchInput(terminal.Input, interrupt);
        settings.Memory.ManageHeap();
        if (settings.Members.Count > 1 || settings.Pool.IsJoining) StackTraces.Prepare();
        try
        {
            await using var server = await RecoverKvServer.StartAsync(settings, log, interrupt.Token);
            HeapProbe.Start(server);
            // Nothing else reports which port was free.
            if (settings.ActorApi.Port == 0 && server.ActorPath is { } path)
                terminal.Out.WriteLine($"actor API at {path}");
            await using var stop = interrupt.Token.Register(() => _ = server.StopAsync());
            await server.Completion;
        }
        catch (OperationCanceledException) when (interrupt.Token.IsCancellationRequested)
        {
            // It was stopped before it had started.
        }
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
