using System.Collections.Concurrent;

namespace RecoverKV.Chaos.Spaces;

/// <summary>The counts and violations of a run. Thread-safe.</summary>
internal sealed class Findings(TextWriter output)
{
    private const string Undecided = "Histories with an undecided part";

    private readonly ConcurrentDictionary<string, int> _counts = new();
    private readonly ConcurrentQueue<string> _violations = new();

    public List<string> Violations => [.. _violations];

    public RunOutcome Outcome => new(_violations.Count, _counts.GetValueOrDefault(Undecided) == 0);

    /// <summary>The counts as rows of a Markdown table.</summary>
    public string Rows => string.Concat(_counts.OrderBy(count => count.Key, StringComparer.Ordinal)
        .Select(count => FormattableString.Invariant($"| {count.Key} | {count.Value:N0} |\n")));

    public void Count(string item, int by = 1) => _counts.AddOrUpdate(item, by, (_, count) => count + by);

    public void CountHistory(bool isDecided) => Count(Undecided, isDecided ? 0 : 1);

    public void Report(string subject, params IEnumerable<string> violations)
    {
        foreach (var violation in violations.Take(10))
        {
            _violations.Enqueue($"{subject}: {violation}");
            output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {subject}: {violation}");
        }
    }

    /// <summary>Reports any failure of a task, other than the expected cancellation.</summary>
    public async Task GuardAsync(string subject, Task task, CancellationToken expected)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (task.Exception?.InnerException is { } e) Report(subject, e is ChaosException ? e.Message : $"{e}");
        else if (task.IsCanceled && !expected.IsCancellationRequested) Report(subject, "cancelled unexpectedly");
    }
}
