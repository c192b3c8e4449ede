using System.Runtime.InteropServices;

namespace RecoverKV.Host;

/// <summary>Turns SIGINT and SIGTERM into a cancelled token instead of the end of the process.</summary>
internal sealed class InterruptSource : IDisposable
{
    private const long EchoMilliseconds = 500;

    private readonly CancellationTokenSource _source = new();
    private readonly Action? _onSecond;
    private readonly PosixSignalRegistration[] _registrations;
    private long _firstAt;

    /// <summary>Starts to listen.</summary>
    /// <param name="onSecond">What a second signal does; by default it ends the process as usual.</param>
    /// <param name="ignoreInteractive">Whether SIGINT is left to whoever started this process: a terminal sends it
    /// to both.</param>
    /// <param name="hangUp">Whether SIGHUP interrupts too, unless the process was started to ignore it (nohup).</param>
    /// <param name="otherFatal">Whether the signals in <see cref="Signals.OtherFatal"/> interrupt too.</param>
    public InterruptSource(
        Action? onSecond = null, bool ignoreInteractive = false, bool hangUp = false, bool otherFatal = false)
    {
        _onSecond = onSecond;
        _registrations =
        [
            PosixSignalRegistration.Create(
                PosixSignal.SIGINT, ignoreInteractive ? context => context.Cancel = true : Handle),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, Handle),
            .. hangUp && !Signals.IgnoresHangUp()
                ? [PosixSignalRegistration.Create(PosixSignal.SIGHUP, Handle)]
                : Array.Empty<PosixSignalRegistration>(),
            .. (otherFatal ? Signals.OtherFatal() : []).Select(s => PosixSignalRegistration.Create(s, Handle)),
        ];
    }

    /// <summary>Runs what has something to clear away when a signal ends it.</summary>
    /// <exception cref="CommandFailedException">It was interrupted; and what that means.</exception>
    public static async Task<T> RunAsync<T>(
        string whenEnded, Func<CancellationToken, Task<T>> run, CancellationToken cancellation)
    {
        using var interrupt = new InterruptSource(hangUp: true);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(interrupt.Token, cancellation);
        try
        {
            return await run(ended.Token);
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            throw new CommandFailedException($"{whenEnded}: interrupted");
        }
    }

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Token => _source.Token;

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var registration in _registrations) registration.Dispose();
        _source.Dispose();
    }

    /// <summary>Does what the first signal does.</summary>
    public void Interrupt()
    {
        try
        {
            _source.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // What could be interrupted has just ended.
        }
    }

    private void Handle(PosixSignalContext context)
    {
        Interlocked.CompareExchange(ref _firstAt, Environment.TickCount64, 0);
        // A closing terminal can send SIGHUP twice, from the shell and from the kernel. It is never a second signal.
        if (!_source.IsCancellationRequested || context.Signal == PosixSignal.SIGHUP)
        {
            context.Cancel = true;
            Interrupt();
        }
        else if (_onSecond is not null)
        {
            context.Cancel = true;
            _onSecond();
        }
        else
        {
            // A signal for a process group arrives twice if a wrapper passes it on.
            context.Cancel = Environment.TickCount64 - _firstAt < EchoMilliseconds;
        }
    }
}
