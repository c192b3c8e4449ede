using System.Diagnostics;
using System.Globalization;

namespace RecoverKV.Host.Loading;

/// <summary>The progress line of a load, dump or backup: count and rate, and, if the total is known, a bar and the
/// time left. It needs no escape sequences, and does not depend on what standard input is.</summary>
/// <param name="error">Standard error.</param>
/// <param name="visible">Whether to show the line. Messages are printed either way.</param>
internal sealed class LoadProgress(TextWriter error, bool visible)
{
    private const int BarWidth = 20;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private int _shownLength;

    /// <summary>Shows the line while <paramref name="work"/> runs, if standard error is a terminal.</summary>
    public static Task<T> ShowAsync<T>(
        Terminal terminal, long? total, Func<long> position, Func<long> count, Func<Task<T>> work) =>
        new LoadProgress(terminal.Error, terminal.ErrorIsTerminal).ShowAsync(total, position, count, work);

    /// <summary>Shows the line while <paramref name="work"/> runs.</summary>
    /// <param name="total">The length of the input, in bytes or in keys, if known.</param>
    /// <param name="position">How much of it is done.</param>
    /// <param name="count">How many keys are done.</param>
    /// <param name="work">The work.</param>
    public async Task<T> ShowAsync<T>(long? total, Func<long> position, Func<long> count, Func<Task<T>> work)
    {
        if (!visible) return await work();
        var clock = Stopwatch.StartNew();
        var running = Task.Run(work);
        while (await Task.WhenAny(running, Task.Delay(Interval)) != running)
            Draw(Describe(count(), total > 0 ? Math.Min(1, (double)position() / total.Value) : null, clock.Elapsed));
        Draw("");
        return await running;
    }

    /// <summary>Prints a message in place of the progress line. Any thread may call it.</summary>
    public void WriteLine(string message)
    {
        lock (_lock)
        {
            Draw("");
            error.WriteLine(message);
        }
    }

    /// <summary>The text of the line.</summary>
    internal static string Describe(long count, double? share, TimeSpan elapsed)
    {
        var rate = count / Math.Max(elapsed.TotalSeconds, 0.001);
        var text = string.Create(CultureInfo.InvariantCulture, $"{count:N0} keys, {rate:N0}/s");
        if (share is not (> 0 and var done)) return $"{text}, {Clock(elapsed.TotalSeconds)}";
        return $"{Bar(done)} {(int)(done * 100)}% {text}, {Clock(elapsed.TotalSeconds * (1 - done) / done)} left";
    }

    public static string Bar(double share) => $"[{new string('#', (int)(share * BarWidth)).PadRight(BarWidth, '-')}]";

    private static string Clock(double seconds) => $"{(long)seconds / 60}:{(long)seconds % 60:00}";

    /// <summary>Replaces the line.</summary>
    public void Draw(string text)
    {
        lock (_lock)
        {
            if (text.Length + _shownLength > 0) error.Write($"\r{text.PadRight(_shownLength)}\r");
            _shownLength = text.Length;
        }
    }
}
