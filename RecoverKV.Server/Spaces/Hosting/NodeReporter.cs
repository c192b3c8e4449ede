using RecoverKV.Actors.Network;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Tells the controller about this node's replicas and capacity. Thread-safe.</summary>
internal sealed class NodeReporter(SpaceHost host)
{
    private long _defaultBytes, _replicaBytes;

    public async Task<NodeResponse> SyncAsync(NodeCall.Sync sync)
    {
        var follows = await host.Exchange.TakeAsync(sync);
        var (version, settings) = (host.Catalogue.Current.Version, host.Settings);
        var runners = !follows ? []
            : sync.Only is not { } id ? host.Runners
            : host.RunnerOf(id) is { } only ? [only] : [];
        var replicas = await Task.WhenAll(runners.Select(async runner =>
            runner.Replica is { } replica
                ? await replica.ReportAsync()
                : new ReplicaReport(runner.Record.Id) { Problem = runner.Problem }));
        if (sync.Only is null) _replicaBytes = replicas.Sum(replica => replica.DiskBytes);
        var first = await host.DefaultSpace.ReportAsync();
        if (first.Epoch > 0) _defaultBytes = first.UsedBytes;
        (bool IsOpen, int Port)[] ports =
        [
            (true, settings.BindPort),
            .. settings.Etcd.Listen.Concat(settings.Etcd.MetricsListen).Select(at => (settings.Etcd.Enabled, at.Port)),
            (settings.Http.Enabled, settings.Http.Port), (settings.Grpc.Enabled, settings.Grpc.Port),
            (settings.ActorApi.Enabled, settings.ActorApi.Port),
        ];
        var capacity = host.Shares.Capacity(_defaultBytes, host.Placed.Count());
        var report = new NodeReport(
            version, settings.Pool.Zone, capacity, settings.Etcd.SpacePortOffset,
            [.. ports.Where(port => port.IsOpen).Select(port => port.Port)], replicas)
        {
            Default = first,
            IsForeign = !follows,
            MaxReplicas = Math.Min(settings.Pool.MaxReplicas, FileDescriptorBudget.OfProcess.Replicas),
            DiskCapacity = host.Disk.Capacity(first.DiskBytes, _replicaBytes),
            Free = host.Disk.Headroom(host.Memory.SharedFree),
        };
        return await OwnThread.Run(
            () => host.Exchange.Respond(sync, report, () => SpaceFiles.List(host.Catalogue.Root), SizeOf));
    }

    private long? SizeOf(SpaceRecord stopped)
    {
        try
        {
            return host.Kept.SizeOf(stopped.Id) ?? SpaceFiles.SizeOfDirectory(host.Catalogue.DirectoryOf(stopped));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // One unreadable directory must not make the node look down.
            return null;
        }
    }
}
