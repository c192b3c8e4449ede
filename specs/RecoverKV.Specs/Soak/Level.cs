namespace RecoverKV.Specs.Soak;

/// <summary>
/// The rule for a figure that must not grow. The first quarter of a run is the warm-up, and the second is the baseline.
/// In each later quarter, a percentile of the samples may exceed that of the baseline only by a tolerance.
/// </summary>
/// <param name="Name">The figure and its unit.</param>
/// <param name="Percentile">The statistic of a quarter. A high one follows the peaks of a sawtooth, whichever phase the
/// quarter starts in, and still ignores short spikes.</param>
/// <param name="Factor">The tolerance, as a multiple of the baseline.</param>
/// <param name="Slack">A further tolerance, in the figure's unit.</param>
internal sealed record Level(string Name, int Percentile, double Factor = 1, double Slack = 0)
{
    /// <summary>A node that becomes a sequencer, and thus uploads the archive, takes about an eighth more.</summary>
    public static readonly Level Memory = new("memory MiB", 90, Factor: 1.15);

    /// <summary>The thread pool adapts to the node's roles and the machine's speed. One thread leaked at each restart
    /// would add ten from the second quarter to the fourth.</summary>
    public static readonly Level Threads = new("threads", 50, Slack: 8);

    /// <summary>A sequencer has a few more connections. One descriptor leaked at each restart would add ten.</summary>
    public static readonly Level Descriptors = new("descriptors", 50, Slack: 8);

    /// <summary>The percentile leaves out the checkpoints in flight. Each truncation gives a different part of the
    /// journal's free pages back. The tolerance is what the journal would gain in two minutes without one.</summary>
    public static readonly Level Disk = new("disk MiB", 75, Factor: 1.15);

    /// <summary>The machine's speed may halve, and a node that is no longer the sequencer needs another round
    /// trip.</summary>
    public static readonly Level Put = new("put ms", 50, Factor: 2, Slack: 2);

    /// <summary>As for <see cref="Put"/>.</summary>
    public static readonly Level Get = Put with { Name = "get ms" };

    /// <summary>The statistic of each quarter of a run; NaN for one without samples.</summary>
    public double[] Quarters(IEnumerable<(TimeSpan At, double Value)> samples, TimeSpan duration)
    {
        var quarters = samples.ToLookup(sample => (int)(4 * (sample.At / duration)), sample => sample.Value);
        return [.. Enumerable.Range(0, 4).Select(quarter => Statistic([.. quarters[quarter].Order()]))];
    }

    /// <summary>The most that the third and the fourth quarter may reach.</summary>
    public double Limit(double[] quarters) => quarters[1] * Factor + Slack;

    /// <summary>Whether the figure is level. It is not if a quarter after the first has no samples.</summary>
    public bool Holds(double[] quarters) => quarters[2..].All(quarter => quarter <= Limit(quarters));

    private double Statistic(double[] sorted) =>
        sorted.Length == 0 ? double.NaN : sorted[(sorted.Length - 1) * Percentile / 100];
}
