using System.Diagnostics;
using RecoverKV.Client;
using RecoverKV.Host.Loading;
using RecoverKV.Server.Common;
using RecoverKV.Server.Etcd.Snapshots;

namespace RecoverKV.Host.Commands;

/// <summary>Shows the steps of a long command on standard error: in one line on a terminal, and otherwise in a new line
/// every few seconds. Thread-safe.</summary>
internal sealed class StepProgress(Terminal terminal) : IStepProgress, IDisposable
{
    private readonly LoadProgress _line = new(terminal.Error, terminal.ErrorIsTerminal);
    private readonly Stopwatch _sinceShown = Stopwatch.StartNew();
    private readonly Lock _gate = new();
    private string _step = "";

    public void Show(string step, double share)
    {
        using var _ = _gate.EnterScope();
        var isDue = terminal.ErrorIsTerminal
            ? step != _step || _sinceShown.ElapsedMilliseconds >= 200
            : _sinceShown.ElapsedMilliseconds >= 5000;
        if (!isDue) return;
        _sinceShown.Restart();
        _step = step;
        var text = share > 0 ? $"{step}: {(int)(100 * share)}%" : step;
        if (terminal.ErrorIsTerminal) _line.Draw(share > 0 ? $"{LoadProgress.Bar(share)} {text}" : text);
        else Report(text);
    }

    /// <summary>Shows the steps of work that ends when this is cancelled.</summary>
    public StepReport Until(CancellationToken cancellation) => (step, share) =>
    {
        cancellation.ThrowIfCancellationRequested();
        Show(step, share);
    };

    public Task<T> CountAsync<T>(long total, Func<long> done, Func<Task<T>> work) =>
        LoadProgress.ShowAsync(terminal, total, done, done, work);

    public void Report(string message)
    {
        lock (_gate) _line.WriteLine(Failures.Prefix + Printable.Line(message));
    }

    public void Warn(string message) => Report($"warning: {message}");

    /// <summary>Erases the line of a terminal.</summary>
    public void Clear()
    {
        lock (_gate) _line.Draw("");
    }

    /// <inheritdoc/>
    public void Dispose() => Clear();
}
