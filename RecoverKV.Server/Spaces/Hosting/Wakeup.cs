using System.Threading.Channels;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Ends the pause of one loop early. A signal that comes between two pauses ends the next.</summary>
internal sealed class Wakeup
{
    private readonly Channel<bool> _signals = Channel.CreateBounded<bool>(1);
    private Task? _waiting;

    public void Signal() => _signals.Writer.TryWrite(true);

    /// <exception cref="OperationCanceledException">The loop should end.</exception>
    public async Task PauseAsync(TimeSpan time, CancellationToken stop)
    {
        _waiting ??= _signals.Reader.ReadAsync(CancellationToken.None).AsTask();
        await _waiting.WaitAsync(time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_waiting.IsCompleted) _waiting = null;
        stop.ThrowIfCancellationRequested();
    }
}
