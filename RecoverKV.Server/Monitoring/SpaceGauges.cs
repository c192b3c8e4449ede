using System.Diagnostics.Metrics;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Monitoring;

/// <summary>A few series for each key space of which this node should run a replica, as of the last
/// <see cref="RefreshAsync"/>. The controller adds some for every space of the pool, because the nodes of a space may
/// all be down. Thread-safe.</summary>
internal sealed class SpaceGauges
{
    private const string Prefix = "recoverkv.space.", Label = "space";

    private readonly KeySpaces _spaces;
    private volatile Sample[] _samples = [];
    private volatile IGrouping<string, SpaceInfo>[] _pool = [];

    public SpaceGauges(KeySpaces spaces, Meter meter)
    {
        _spaces = spaces;
        Gauge("serving", null, "Whether the replica serves.", s => s.Status?.IsServing is true ? 1 : 0);
        Gauge("sequencer", null, "Whether the replica is the sequencer.", s => s.Status?.IsSequencer is true ? 1 : 0);
        Gauge("members.in_sync", null, "The in-sync members.", s => s.Figures?.Members.Count(m => m.IsInSync));
        Gauge("used", "By", "How much of its quota the space uses.", s => s.Figures?.MemoryBytes);
        Gauge("quota", "By", "The quota of the space.", s => s.Quota > 0 ? s.Quota : s.Figures?.MemoryQuota);
        Gauge("disk.used", "By", "The size of the replica's files.",
            s => s.Figures is { DiskQuota: > 0 } figures ? figures.DiskBytes : null);
        // The percentiles cover the last one to two minutes, and are absent without such requests.
        Gauge("read.p99", "s", "The 99th percentile of recent reads.", s => s.Latency.Read?.TotalSeconds);
        Gauge("write.p99", "s", "The 99th percentile of recent writes.", s => s.Latency.Write?.TotalSeconds);
        Gauge("keys", null, "The number of keys.", s => s.Figures is null ? null : s.Status?.Keys);
        Gauge("revision", null, "The revision.", s => s.Figures is null ? null : s.Status?.Revision);
        Gauge("archive.age", "s", "The age of the newest restorable point. Only the sequencer reports it.",
            s => s.Figures?.Archive?.Age?.TotalSeconds);
        OfSlowMember("link", "What the link of a member carries that cannot catch up.", slow => slow.LinkRate);
        OfSlowMember("writes", "What clients write meanwhile.", slow => slow.WriteRate);
        Counter("requests", "Reads and writes.", s => s.Figures?.Reads.Count + s.Figures?.Writes.Count);
        Counter("requests.failed", "Reads and writes that were refused or failed.",
            s => s.Figures?.Reads.Failed + s.Figures?.Writes.Failed);
        OfPool("available", "Whether the space has a sequencer with a quorum.",
            s => s.IsOrphaned ? null : s.State == SpaceState.Unavailable ? 0 : 1);
        OfPool("replicas.missing", "How many fewer replicas serve than the space should have.",
            s => s.IsOrphaned ? null : s.MissingReplicas);
        OfPool("orphaned", "Whether replicas of this name are not in the catalogue.", s => s.IsOrphaned ? 1 : 0);
        // Keys and values, plus 4 MiB for each replica. A default space with a `quota.memory` is in neither gauge.
        OfNode("memory.used", "The memory that the node's key spaces use.", host => host.Memory.SharedUsed);
        OfNode("memory.limit", "The memory that the node has for them.", host => host.Memory.SharedLimit);
        OfNode("disk.used", "The size of the files of the node's key spaces.", host => host.Disk.Used);
        OfNode("disk.limit", "The size at which they cannot grow.", host => host.Disk.Used + host.Disk.Free);
        OfNode("disk.kept", "The size of the deleted spaces that the node keeps.", host => host.Kept.Bytes);
        meter.CreateObservableGauge(
            "recoverkv.scan.age", () => spaces.Host.All.Max(space => space.Store.Metrics.ScanAge.TotalSeconds), "s",
            "The time since a scan found a replica's files intact, for the replica that has waited longest.");

        void OfNode(string name, string help, Func<SpaceHost, double> read) => meter.CreateObservableGauge(
            $"recoverkv.node.{name}",
            IEnumerable<Measurement<double>> () =>
                spaces.Host is { HasReplicas: true } or { Kept.Bytes: > 0 } ? [new(read(spaces.Host))] : [],
            "By", help);

        // An orphan may have the name of another space.
        void OfPool(string name, string help, Func<SpaceInfo, double?> read) => meter.CreateObservableGauge(
            Prefix + name, () => _pool.SelectMany(named => Measure(named.Key, named.Max(read))), null, help);

        void OfSlowMember(string name, string help, Func<SlowMember, long> read) => meter.CreateObservableGauge(
            $"{Prefix}slow_member.{name}.bytes_per_second",
            () => _samples.SelectMany(
                sample => sample.Figures?.SlowMembers ?? [],
                (at, slow) => new Measurement<long>(read(slow), new(Label, at.Space), new("member", slow.Node))),
            null, help);

        void Gauge(string name, string? unit, string help, Func<Sample, double?> read) =>
            meter.CreateObservableGauge(Prefix + name, () => Observe(read), unit, help);

        void Counter(string name, string help, Func<Sample, double?> read) =>
            meter.CreateObservableCounter(Prefix + name, () => Observe(read), null, help);
    }

    /// <summary>Whether a tag names a space other than the default one.</summary>
    public static bool NamesTenant(KeyValuePair<string, object?> tag) => tag is (Label, not SpaceName.Default);

    /// <summary>Asks the replicas for their status, for at most a second.</summary>
    public async Task RefreshAsync()
    {
        var host = _spaces.Host;
        // The catalogue also has the replicas that cannot start. A spare has none of the default space.
        var spaces = host.Catalogue.Current.Spaces.Values
            .Where(space => space.Nodes.Contains(host.Self) || host.Find(space.Id) is not null)
            .Concat(host.Settings.Pool.IsSpare && !host.DefaultSpace.IsMember ? [] : [host.DefaultSpace.Record]);
        _samples = await Task.WhenAll(spaces.Select(space => SampleAsync(space, host.Find(space.Id))));
        _pool = [.. (_spaces.Overview ?? []).Where(s => s.State != SpaceState.Creating).GroupBy(s => s.Name)];
    }

    private static async Task<Sample> SampleAsync(SpaceRecord space, HostedSpace? replica)
    {
        var status = replica is { Store.IsRunning: true } ? await replica.StatusAsync() : null;
        return new Sample(space.Name, space.Quota, status, replica?.Store.Latency.Of(status?.Figures) ?? default);
    }

    private static Measurement<double>[] Measure(string space, double? value) =>
        value is { } known ? [new(known, new KeyValuePair<string, object?>(Label, space))] : [];

    private IEnumerable<Measurement<double>> Observe(Func<Sample, double?> read) =>
        _samples.SelectMany(sample => Measure(sample.Space, read(sample)));

    private sealed record Sample(
        string Space, long Quota, NodeStatus? Status, (TimeSpan? Read, TimeSpan? Write) Latency)
    {
        public NodeFigures? Figures => Status?.Figures;
    }
}
