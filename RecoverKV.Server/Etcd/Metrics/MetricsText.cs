using System.Globalization;
using System.Text;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd.Metrics;

/// <summary>etcd's series in Prometheus's text format. An empty list of labels is left out, because
/// <c>etcdctl check datascale</c> cannot parse one. Labels must need no escaping.</summary>
internal sealed class MetricsText
{
    private readonly StringBuilder _text = new();

    public void Gauge(string name, double value)
    {
        Declare(name, "gauge");
        Add(name, "", value);
    }

    public void Gauge(string name, bool isSet) => Gauge(name, isSet ? 1 : 0);

    /// <summary>A series whose information is in its label.</summary>
    public void Info(string name, string label, string value)
    {
        Declare(name, "gauge");
        Add(name, $"{label}=\"{value}\"", 1);
    }

    public void Counter(string name, double value)
    {
        Declare(name, "counter");
        Add(name, "", value);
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
        {
            var total = 0L;
            foreach (var (bucket, bound) in bounds.Append("+Inf").Index())
                Add($"{name}_bucket", $"{labels},le=\"{bound}\"".TrimStart(','), total += counts[bucket]);
            Add($"{name}_sum", labels, counts.Sum.TotalSeconds);
            Add($"{name}_count", labels, total);
        }
    }

    /// <inheritdoc/>
    public override string ToString() => _text.ToString();

    private void Declare(string name, string type) =>
        _text.Append(CultureInfo.InvariantCulture, $"# TYPE {name} {type}\n");

    private void Add(string name, string labels, double value) =>
        _text.Append(CultureInfo.InvariantCulture, $"{name}{(labels == "" ? "" : $"{{{labels}}}")} {value}\n");
}
