using System.Globalization;
using System.Text;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>Writes Prometheus's text format. Null labels leave out the braces, which
/// <c>etcdctl check datascale</c> cannot parse if they are empty.</summary>
internal sealed class MetricsText
{
    private readonly StringBuilder _text = new();

    public static string Label(string name, object? value) => $"{name.Replace('.', '_')}=\"{Text(value)}\"";

    public void Comment(string text) => _text.Append("# ").Append(text).Append('\n');

    public void Declare(string name, string type, string? help = null)
    {
        Comment($"TYPE {name} {type}");
        if (help is not null) Comment($"HELP {name} {help}");
    }

    public void Add(string name, string? labels, double value) =>
        _text.Append(name).Append(labels is null ? " " : $"{{{labels}}} ").Append(Text(value)).Append('\n');

    /// <summary>A series of a histogram. The counts are not cumulative, and the last has no bound.</summary>
    public void AddHistogram(string name, string? labels, IEnumerable<string> bounds, Func<int, long> count, double sum)
    {
        var total = 0L;
        foreach (var (bucket, bound) in bounds.Append("+Inf").Index())
            Add($"{name}_bucket", $"{labels},{Label("le", bound)}".TrimStart(','), total += count(bucket));
        Add($"{name}_sum", labels, sum);
        Add($"{name}_count", labels, total);
    }

    public void Gauge(string name, double value, string? labels = null)
    {
        Declare(name, "gauge");
        Add(name, labels, value);
    }

    public void Gauge(string name, bool isSet) => Gauge(name, isSet ? 1 : 0);

    /// <summary>A series whose information is in its label.</summary>
    public void Info(string name, string label, string value) => Gauge(name, 1, Label(label, value));

    public void Counter(string name, double value)
    {
        Declare(name, "counter");
        Add(name, null, value);
    }

    public void Counters(string name, IEnumerable<(string Labels, long Value)> series)
    {
        Declare(name, "counter");
        foreach (var (labels, value) in series) Add(name, labels, value);
    }

    public void Histograms(string name, params IEnumerable<(string Labels, DurationCounts Counts)> series)
    {
        Declare(name, "histogram");
        var bounds = RequestTotals.Bounds.Select(bound => bound.ToString("0.#####", CultureInfo.InvariantCulture));
        foreach (var (labels, counts) in series)
            AddHistogram(name, labels == "" ? null : labels, bounds, i => counts[i], counts.Sum.TotalSeconds);
    }

    /// <inheritdoc/>
    public override string ToString() => _text.ToString();

    /// <summary>The value of a sample or of a label.</summary>
    public static string Text(object? value) => value switch
    {
        double.PositiveInfinity => "+Inf",
        bool flag => flag ? "true" : "false",
        _ => FormattableString.Invariant($"{value}").Replace(@"\", @"\\").Replace("\"", "\\\"").Replace("\n", @"\n"),
    };
}
