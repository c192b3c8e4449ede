using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Numerics;

namespace RecoverKV.Server.Monitoring;

/// <summary>Collects instruments for Prometheus. OpenTelemetry's exporter is only a pre-release, and its SDK changes
/// the tracing defaults of the whole process. Thread-safe.</summary>
internal sealed class PrometheusPage : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<Instrument, MetricFamily> _families = [];
    private readonly Lock _scraping = new();
    private readonly string _node;

    public PrometheusPage(string node, Func<Instrument, bool> isExported)
    {
        _node = node;
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (isExported(instrument))
                listener.EnableMeasurementEvents(instrument, _families[instrument] = new(instrument));
        };
        Listen<int>();
        Listen<long>();
        Listen<double>();
        _listener.Start();
    }

    /// <summary>The current values of the series whose tags pass a filter.</summary>
    public string Read(Func<KeyValuePair<string, object?>[], bool> isShown)
    {
        var text = new MetricsText();
        text.Declare("target_info", "gauge", "Target metadata");
        text.Add("target_info", $"service_name=\"recoverkv\",{MetricsText.Label("service.instance.id", _node)}", 1);
        lock (_scraping)
        {
            try
            {
                _listener.RecordObservableInstruments();
            }
            catch (AggregateException failures)
            {
                // The other instruments have been read.
                text.Comment(failures.Message.ReplaceLineEndings(" "));
            }

            foreach (var family in _families.Values.OrderBy(family => family.Name, StringComparer.Ordinal))
                family.Write(text, isShown);
        }

        return text.ToString();
    }

    /// <inheritdoc/>
    public void Dispose() => _listener.Dispose();

    private void Listen<T>()
        where T : struct, INumber<T> =>
        _listener.SetMeasurementEventCallback<T>(
            static (_, value, tags, family) => ((MetricFamily)family!).Add(double.CreateChecked(value), tags));
}
