using System.Diagnostics.Metrics;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.Server.Monitoring;

/// <summary>A few series for each key space of which this node should run a replica, as of the last
/// <see cref="RefreshAsync"/>. The replicas have no meter, so they add nothing to other series. Thread-safe.</summary>
internal sealed class SpaceGauges
{
    private const string Prefix = "recoverkv.space.";

    private readonly SpaceHost _host;
    private volatile Sample[] _samples = [];

    public SpaceGauges(SpaceHost host, Meter meter)
    {
        _host = host;
        Gauge("serving", null, "Whether the replica serves.", s => s.Status?.IsServing is true ? 1 : 0);
        Gauge("sequencer", null, "Whether the replica is the sequencer.", s => s.Status?.IsSequencer is true ? 1 : 0);
        Gauge("members.in_sync", null, "The in-sync members.", s => s.Figures?.Members.Count(m => m.IsInSync));
        Gauge("used", "By", "How much of its quota the space uses.", s => s.Figures?.MemoryBytes);
        Gauge("quota", "By", "The quota of the space.", s => s.Quota);
        Gauge("keys", null, "The number of keys.", s => s.Figures is null ? null : s.Status?.Keys);
        Gauge("revision", null, "The revision.", s => s.Figures is null ? null : s.Status?.Revision);
        Gauge("archive.age", "s", "The age of the newest restorable point. Only the sequencer reports it.",
            s => s.Figures?.Archive?.Age?.TotalSeconds);
        Counter("requests", "Reads and writes.", s => s.Figures?.Reads.Count + s.Figures?.Writes.Count);
        Counter("requests.failed", "Reads and writes that were refused or failed.",
            s => s.Figures?.Reads.Failed + s.Figures?.Writes.Failed);

        void Gauge(string name, string? unit, string help, Func<Sample, double?> read) =>
            meter.CreateObservableGauge(Prefix + name, () => Observe(read), unit, help);

        void Counter(string name, string help, Func<Sample, double?> read) =>
            meter.CreateObservableCounter(Prefix + name, () => Observe(read), null, help);
    }

    /// <summary>Asks the replicas for their status, for at most a second.</summary>
    public async Task RefreshAsync() => _samples = await Task.WhenAll(_host.Runners
        // A deleted space may still run beside a new one of the same name.
        .Where(runner => _host.Catalogue.Current.Spaces.TryGetValue(runner.Record.Name, out var current)
            && current.Id == runner.Record.Id)
        .Select(async runner => new Sample(
            runner.Record.Name, runner.Record.Quota,
            runner.Replica is { Store.IsRunning: true } replica ? await replica.StatusAsync() : null)));

    private IEnumerable<Measurement<double>> Observe(Func<Sample, double?> read)
    {
        foreach (var sample in _samples)
        {
            if (read(sample) is { } value)
                yield return new Measurement<double>(value, new KeyValuePair<string, object?>("space", sample.Space));
        }
    }

    private sealed record Sample(string Space, long Quota, NodeStatus? Status)
    {
        public NodeFigures? Figures => Status?.Figures;
    }
}
