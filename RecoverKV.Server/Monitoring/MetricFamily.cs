using System.Diagnostics.Metrics;
using Tag = System.Collections.Generic.KeyValuePair<string, object?>;

namespace RecoverKV.Server.Monitoring;

/// <summary>The series of one instrument in Prometheus's text format, with the name that an OpenTelemetry collector
/// gives it. Thread-safe.</summary>
internal sealed class MetricFamily
{
    // Only the types of exceptions could exceed it.
    private const int MaxRecorded = 256;

    private readonly List<Series> _series = [];
    private readonly Instrument _instrument;
    private readonly string _type;
    private readonly double[] _bounds;

    public MetricFamily(Instrument instrument)
    {
        _instrument = instrument;
        _bounds = instrument switch
        {
            Histogram<double> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds],
            Histogram<int> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds],
            _ => [],
        };
        var kind = instrument.GetType().GetGenericTypeDefinition();
        var isCounter = kind == typeof(Counter<>) || kind == typeof(ObservableCounter<>);
        _type = isCounter ? "counter" : kind == typeof(Histogram<>) ? "histogram" : "gauge";
        var unit = instrument.Unit switch { "s" => "_seconds", "By" => "_bytes", _ => "" };
        Name = instrument.Name.Replace('.', '_') + unit + (isCounter ? "_total" : "");
    }

    public string Name { get; }

    public void Add(double value, ReadOnlySpan<Tag> tags)
    {
        var bucket = 0;
        while (bucket < _bounds.Length && value > _bounds[bucket]) bucket++;
        lock (_series)
        {
            if (SeriesOf(tags) is not { } series) return;
            series.Sum += value;
            series.Counts[bucket]++;
        }
    }

    /// <summary>Writes the series whose tags pass a filter. Observed values are written only once.</summary>
    public void Write(MetricsText text, Func<Tag[], bool> isShown)
    {
        List<Series> shown;
        lock (_series)
        {
            shown = [.. _series.Where(s => isShown(s.Tags)).Select(s => s with { Counts = [.. s.Counts] })];
            if (_instrument.IsObservable) _series.Clear();
        }

        if (shown.Count == 0) return;
        text.Declare(Name, _type, _instrument.Description ?? "");
        var bounds = _bounds.Select(bound => MetricsText.Text(bound));
        // Prometheus refuses a series that appears twice.
        foreach (var series in shown.DistinctBy(series => string.Join(',', series.Tags)))
        {
            var labels = string.Join(',', series.Tags.Select(tag => MetricsText.Label(tag.Key, tag.Value)));
            if (_type == "histogram") text.AddHistogram(Name, labels, bounds, i => series.Counts[i], series.Sum);
            else text.Add(Name, labels, series.Sum);
        }
    }

    private Series? SeriesOf(ReadOnlySpan<Tag> tags)
    {
        if (!_instrument.IsObservable)
        {
            foreach (var series in _series)
            {
                if (series.Has(tags)) return series;
            }

            if (_series.Count == MaxRecorded) return null;
        }

        _series.Add(new Series([.. tags], new long[_bounds.Length + 1]));
        return _series[^1];
    }

    private sealed record Series(Tag[] Given, long[] Counts)
    {
        public Tag[] Tags { get; } = [.. Given.OrderBy(tag => tag.Key, StringComparer.Ordinal)];

        public double Sum { get; set; }

        // An instrument always gives its tags in the same order.
        public bool Has(ReadOnlySpan<Tag> tags)
        {
            var same = 0;
            while (same < tags.Length && same < Given.Length && Equals(tags[same].Value, Given[same].Value)) same++;
            return same == tags.Length && same == Given.Length;
        }
    }
}
