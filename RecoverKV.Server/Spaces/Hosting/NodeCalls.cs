using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Responds to the calls of other nodes. A failure is in the response. Thread-safe.</summary>
internal sealed class NodeCalls(SpaceHost host, CancellationToken stop)
{
    // A new controller asks again while the work for the previous one may still run.
    private readonly ConcurrentDictionary<Guid, Lazy<Task>> _foundings = [];
    private long _defaultBytes;

    /// <summary>When a controller last called, as a timestamp of <see cref="Stopwatch"/>.</summary>
    public long SyncedAt { get; private set; }

    public async Task<byte[]> ServeAsync(ReadOnlyMemory<byte> json)
    {
        NodeResponse response;
        try
        {
            response = await ServeAsync(NodeJson.Decode<NodeCall>(json.Span));
        }
        catch (JsonException)
        {
            response = new NodeResponse($"{host.Self} does not know this call", SpaceError.NeedsUpgrade);
        }

        return JsonSerializer.SerializeToUtf8Bytes(response, NodeCall.Json);
    }

    public async Task<NodeResponse> ServeAsync(NodeCall call)
    {
        try
        {
            await host.Loaded.WaitAsync(stop);
            return await RespondAsync(call) ?? new NodeResponse();
        }
        catch (SpaceException e)
        {
            return new NodeResponse(e.Message, e.Reason);
        }
        catch (Exception e)
        {
            var cause = e is OperationCanceledException ? "the replicas did not start in time" : e.Message.TrimEnd('.');
            return new NodeResponse($"{host.Self}: {cause}", SpaceError.Unavailable);
        }
    }

    private async Task<NodeResponse?> RespondAsync(NodeCall call)
    {
        switch (call)
        {
            case NodeCall.Sync sync:
                return await SyncAsync(sync);
            case NodeCall.Fetch fetch:
                return new NodeResponse { Delta = host.Catalogue.Current.After(fetch.Since) };
            case NodeCall.Locate locate:
                return new NodeResponse { Service = host.Find(locate.Space)?.Service ?? Service.None };
            case NodeCall.ListNodes list when host.Find(list.Space) is { } replica:
                return new NodeResponse { Nodes = (await replica.ListAsync())?.AllNodes.Select(n => n.Node).ToArray() };
            case NodeCall.HandOver(var space, var to) when host.Find(space) is { } replica:
                await replica.Node.Gateway.SendAsync(new(0, MembershipAction.MoveSequencer) { Node = to }, stop);
                break;
            case NodeCall.Upload(var id, var offset, var data):
                if (host.Catalogue.Current.ById.GetValueOrDefault(id) is not { Phase: SpacePhase.Restoring } restored)
                    throw new SpaceException(SpaceError.NotFound, $"{host.Self} is not restoring this space");
                await OwnThread.Run(
                    () => SpaceFiles.Receive(host.Catalogue.DirectoryOf(restored), restored, offset, data));
                break;
            case NodeCall.Prepare prepare:
                await PrepareAsync(prepare);
                break;
        }

        return null;
    }

    private async Task PrepareAsync(NodeCall.Prepare call)
    {
        try
        {
            await _foundings.GetOrAdd(call.Space, new Lazy<Task>(() => new SpaceFounding(host, call).RunAsync(stop)))
                .Value;
        }
        finally
        {
            _foundings.TryRemove(call.Space, out _);
        }
    }

    private async Task<NodeResponse> SyncAsync(NodeCall.Sync sync)
    {
        var (own, settings) = (host.Catalogue.Current, host.Settings);
        // Two pools may share a secret, and a node of one may get an address that the other remembers.
        var isForeign = own.Version > 0 && sync.Delta.Version > 0
            ? own.Pool != sync.Delta.Pool
            : host.Default.View is { Cluster: var cluster } && cluster != Guid.Empty && cluster != sync.Cluster;
        if (isForeign)
            throw new SpaceException(SpaceError.Unavailable, $"the data of {host.Self} belongs to another pool");
        await host.Catalogue.MergeAsync(sync.Delta);
        (own, SyncedAt) = (host.Catalogue.Current, Stopwatch.GetTimestamp());
        var replicas = await Task.WhenAll(host.Runners.Select(async runner => runner.Replica is { } replica
            ? await replica.ReportAsync()
            : new ReplicaReport(runner.Record.Id) { Problem = runner.Problem }));
        var first = await host.DefaultSpace.ReportAsync();
        if (first.Epoch > 0) _defaultBytes = first.UsedBytes;
        (bool IsOpen, int Port)[] ports =
        [
            (true, settings.BindPort), (settings.Etcd.Enabled, settings.Etcd.Port),
            (settings.Http.Enabled, settings.Http.Port), (settings.Grpc.Enabled, settings.Grpc.Port),
            (settings.ActorApi.Enabled, settings.ActorApi.Port),
        ];
        return new NodeResponse
        {
            Delta = own.After(sync.Delta.Version),
            Report = new NodeReport(
                own.Version, settings.Pool.Zone, host.CapacityBeside(_defaultBytes), settings.Etcd.SpacePortOffset,
                [.. ports.Where(port => port.IsOpen).Select(port => port.Port)], replicas)
            {
                Default = first,
                DiskCapacity = SpaceDisk.CapacityOf(settings, first.DiskBytes, replicas.Sum(r => r.DiskBytes)),
            },
        };
    }
}
