using System.CommandLine;
using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Host.Commands.Programs;

namespace RecoverKV.Host.Commands;

/// <summary>Something that one has at a time: a lock, or the leadership of an election.</summary>
/// <param name="Token">Its fencing token.</param>
/// <param name="Key">The key that stands for it.</param>
/// <param name="End">Gives it back.</param>
/// <param name="IsOverdue">Whether its lease has not been renewed for a whole time to live.</param>
/// <param name="Lost">Cancelled when it may be another one's soon.</param>
internal sealed record Held(long Token, string Key, IAsyncDisposable End, Func<bool> IsOverdue, CancellationToken Lost);

/// <summary>
/// Acquires a lock or the leadership of an election, and holds it while a program runs or until a signal arrives.
/// </summary>
internal sealed class LockRunner
{
    private readonly CommandContext _context;
    private readonly Option<double> _wait = Arguments.Wait(
        "How long to wait while another client is the holder; 0 fails immediately. Default: no limit.");

    private readonly Option<double> _timeToLive = Arguments.Seconds(
        "--ttl", 10,
        "The TTL of the holder's lease. If this process dies, the next client takes over when it expires.");

    private readonly ProgramArguments _program;

    /// <summary>Adds its options, and the program, to a command.</summary>
    public LockRunner(CommandContext context, Command command)
    {
        _context = context;
        command.With(_timeToLive, _wait);
        _program = new ProgramArguments(
            command,
            "The program to run, with its arguments. Its environment contains RECOVERKV_TOKEN (the fencing token) and "
            + "RECOVERKV_LOCK_KEY.");
    }

    /// <summary>Whether there is a program to run.</summary>
    public bool HasProgram(ParseResult parsed) => _program.Read(parsed) is not null;

    /// <summary>What is to be done.</summary>
    /// <param name="parsed">The call.</param>
    /// <param name="what">What is had, in words.</param>
    /// <param name="take">Waits for it.</param>
    /// <exception cref="UsageException">Something is wrong in the words.</exception>
    public StoreCall Read(
        ParseResult parsed, string what, Func<RecoverKvClient, LockOptions, CancellationToken, Task<Held>> take)
    {
        var program = _program.Read(parsed);
        var options = new LockOptions
        {
            TimeToLive = TimeSpan.FromSeconds(parsed.GetValue(_timeToLive)),
            Wait = parsed.GetResult(_wait) is null ? null : TimeSpan.FromSeconds(parsed.GetValue(_wait)),
            // Scripts rely on --timeout. Scheduled jobs would otherwise pile up while there is no quorum.
            FailsUntilQueued = true,
        };
        return async (client, _) =>
        {
            using var interrupt = new InterruptSource(hangUp: true, otherFatal: true);
            var held = await take(client, options, interrupt.Token);
            await using (held.End)
            {
                if (program is not null) return await RunAsync(program, held, what, options, interrupt.Token);
                LockCommand.Print(_context.Terminal, parsed, held);
                using var end = CancellationTokenSource.CreateLinkedTokenSource(interrupt.Token, held.Lost);
                await EndOf(end.Token);
                return interrupt.Token.IsCancellationRequested
                    ? ExitCode.Done
                    : throw new CommandFailedException(
                        $"{what} was lost: its key was deleted, or its lease was revoked or could not be renewed");
            }
        };
    }

    private async Task<int> RunAsync(
        ChildProgram program, Held held, string what, LockOptions options, CancellationToken interrupt)
    {
        IRunningProgram? tree = null;
        // A terminal sends Ctrl-C to the program, too, which knows what it means.
        using var signals = new InterruptSource(
            onSecond: () => tree?.Kill(), ignoreInteractive: Signals.IsInForeground(), hangUp: true, otherFatal: true);
        interrupt.ThrowIfCancellationRequested();
        // The name is unique, so that a nested lock adds its marker and does not replace this one.
        var marker = $"RECOVERKV_HOLDER_{Guid.NewGuid():N}";
        await using var watchdog = ProgramWatchdog.Start(
            marker, hasProc: OperatingSystem.IsLinux(),
            warning => _context.Terminal.Error.WriteLine($"{Failures.Prefix}warning: {warning}"));
        var isShell = _context.FreeInput is null;
        using var running = program.Start(
            new Dictionary<string, string?>
            {
                ["RECOVERKV_TOKEN"] = held.Token.ToString(CultureInfo.InvariantCulture),
                ["RECOVERKV_LOCK_KEY"] = held.Key,
                [marker] = "1",
            },
            takesInput: isShell, marker);
        var process = running.Process;
        var exited = watchdog?.WatchAsync(process) ?? process.WaitForExitAsync(CancellationToken.None);
        tree = running;
        if (isShell) running.Input.Close();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(signals.Token, held.Lost);
        await Task.WhenAny(exited, EndOf(end.Token));
        // A program that exits by itself may leave a daemon behind on purpose. One that a signal ended had no choice.
        var isFinished = exited.IsCompleted && !signals.Token.IsCancellationRequested && !IsBySignal(process.ExitCode);
        if (!isFinished && !await StopAsync(tree, held, options))
            throw new CommandFailedException(
                $"{what} was lost, so the program was stopped; the key was deleted, or its lease was revoked or could "
                + "not be renewed");
        watchdog?.Dismiss();
        return process.ExitCode;
    }

    /// <summary>Stops the program and its children; returns whether the lock was held until all had ended.</summary>
    private static async Task<bool> StopAsync(IRunningProgram tree, Held held, LockOptions options)
    {
        tree.AskToEnd();
        var ended = tree.EndedAsync();
        if (await Task.WhenAny(EndOf(held.Lost), ended) == ended)
        {
            await ended;
            return true;
        }

        // The loss is reported at least this long before the lease can expire, unless the machine sleeps.
        var later = Task.Delay(options.TimeToLive / 10, CancellationToken.None);
        while (!ended.IsCompleted && !later.IsCompleted && !held.IsOverdue())
            await Task.WhenAny(ended, later, Task.Delay(Timing.Sweep, CancellationToken.None));
        if (!ended.IsCompleted) tree.Kill();
        await ended;
        return false;
    }

    // On Windows, Ctrl-C, a crash and Stop-Process all leave a negative code.
    private static bool IsBySignal(int exitCode) => exitCode is < 0 or > 128 and <= 128 + 64;

    private static Task EndOf(CancellationToken token) =>
        Task.Delay(Timeout.Infinite, token).ContinueWith(
            static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
}
