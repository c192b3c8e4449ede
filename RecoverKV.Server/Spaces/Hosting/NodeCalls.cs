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
    /// <summary>For how long a sequencer tries to complete the archive of a space.</summary>
    public static readonly TimeSpan ArchiveTime = TimeSpan.FromSeconds(10);

    /// <summary>For how long a call about a new space waits for its record.</summary>
    public static readonly TimeSpan RecordTime = TimeSpan.FromSeconds(15);

    /// <summary>The timeout of a call whose time depends on the data. The node gives it up by itself when it makes no
    /// progress.</summary>
    public static readonly TimeSpan LongWork = TimeSpan.FromDays(7);

    // One at a time, because each loads a replica into memory.
    private readonly Lock _inspecting = new();

    // A new controller asks again while the work for the previous one may still run.
    private readonly ConcurrentDictionary<Guid, Lazy<Task<NodeResponse>>> _foundings = [];
    private readonly SpaceBackups _backups = new(host);
    private readonly NodeReporter _reporter = new(host);
    private long _inspectionTicks;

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

        return NodeJson.Encode(response);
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
            var cause = e is OperationCanceledException or TimeoutException
                ? "the replicas did not start in time"
                : e.Message.TrimEnd('.');
            return new NodeResponse($"{host.Self}: {cause}", SpaceError.Unavailable);
        }
    }

    private async Task<NodeResponse?> RespondAsync(NodeCall call)
    {
        switch (call)
        {
            case NodeCall.Sync sync:
                return await _reporter.SyncAsync(sync);
            case NodeCall.Fetch fetch:
                return new NodeResponse { Delta = host.Catalogue.Own.After(fetch.Since) };
            case NodeCall.Announce announce when Member.Parse(announce.Node) is { } node:
                host.Announced?.Invoke(node);
                break;
            case NodeCall.Inspect inspect:
                return new NodeResponse { Remains = await InspectAsync(inspect, makesRoom: true) };
            case NodeCall.ReadUsers read:
                return await ReadUsersAsync(read.Space);
            case NodeCall.CompleteArchive complete:
                return new NodeResponse(host.Find(complete.Space) is { } closing
                    ? await closing.CompleteArchiveAsync(ArchiveTime)
                    : $"its replica on {host.Self} has stopped");
            case NodeCall.Locate locate:
                host.LocatedAt = Environment.TickCount64;
                var found = host.Find(locate.Space);
                return new NodeResponse
                {
                    Service = found?.Service ?? Service.None,
                    Memory = found?.Claim.Use is { IsInSync: true } use ? use.Stored - use.Log : null,
                };
            case NodeCall.ListNodes list when host.Find(list.Space) is { } replica:
                return new NodeResponse { Nodes = (await replica.ListAsync())?.AllNodes.Select(n => n.Node).ToArray() };
            case NodeCall.HandOver(var space, var to) when host.Find(space) is { } replica:
                await replica.Node.Gateway.SendAsync(new(0, MembershipAction.MoveSequencer) { Node = to }, stop);
                break;
            case NodeCall.Upload(var id, var offset, var data):
                var restored = await AwaitRestoredAsync(id);
                await OwnThread.Run(
                    () => SpaceFiles.Receive(host.Catalogue.DirectoryOf(restored), restored, offset, data));
                break;
            case NodeCall.UploadEmpty(var id):
                var directory = host.Catalogue.DirectoryOf(await AwaitRestoredAsync(id));
                if (!_foundings.ContainsKey(id))
                    await OwnThread.Run(() => SpaceFiles.ReceiveEmpty(directory, host.Settings));
                break;
            case NodeCall.Backup backup:
                return new NodeResponse { Data = await _backups.ServeAsync(backup.Space, backup.Data) };
            case NodeCall.Prepare prepare:
                await AwaitRecordAsync(prepare.Space);
                return await PrepareAsync(prepare);
        }

        return null;
    }

    // The controller does not wait for a node that is slow to store the catalogue, so its next call may come first.
    private async Task AwaitRecordAsync(Guid space)
    {
        var clock = Stopwatch.StartNew();
        while (!host.Catalogue.Current.ById.ContainsKey(space) && clock.Elapsed < RecordTime)
            await Task.Delay(20, stop);
    }

    private async Task<SpaceRecord> AwaitRestoredAsync(Guid id)
    {
        await AwaitRecordAsync(id);
        return host.Catalogue.Current.ById.GetValueOrDefault(id) is { Phase: SpacePhase.Restoring } space
            ? space
            : throw new SpaceException(SpaceError.NotFound, $"{host.Self} is not restoring this space");
    }

    // No plan has counted the working copy of a stopped replica, so no kept data gives way to it.
    private async Task<NodeResponse> ReadUsersAsync(SpaceRecord space)
    {
        try
        {
            var users = !host.Catalogue.Current.Runs(space)
                ? (await InspectAsync(new(space, null), makesRoom: false))?.Users
                : host.Find(space.Id) is { IsMember: true } replica ? replica.Node.Access.State : null;
            return new NodeResponse { Users = users?.Records.Values.ToArray() };
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            return new NodeResponse($"{host.Self}: {e.Message.TrimEnd('.')}") { HasReplica = true };
        }
    }

    private async Task<NodeResponse> PrepareAsync(NodeCall.Prepare call)
    {
        try
        {
            return await _foundings.GetOrAdd(call.Space, _ => new(() => new SpaceFounding(host, call).RunAsync(stop)))
                .Value;
        }
        finally
        {
            _foundings.TryRemove(call.Space, out _);
        }
    }

    private async Task<Remains?> InspectAsync(NodeCall.Inspect call, bool makesRoom)
    {
        var start = host.Time.GetTimestamp();
        for (; host.Runs(call.Space.Id) || host.Catalogue.Current.IsCurrent(call.Space); await Task.Delay(20, stop))
        {
            if (host.Catalogue.Current.IsCurrent(call.Space) || host.Time.GetElapsedTime(start) > Formation.Patience(0))
                throw new SpaceException(SpaceError.InUse, $"{host.Self} still runs its replica");
        }

        var data = host.Catalogue.DirectoryOf(call.Space);
        var patience = Formation.Patience(await SpaceFiles.MeasureAsync(data, stop));
        var reading = OwnThread.Run(() =>
        {
            if (makesRoom) host.Disk.MakeRoom(SpaceFiles.SizeOfDirectory(data));
            using var claim = host.Memory.Open();
            lock (_inspecting) return SpaceFiles.Inspect(data, call.View, claim.Loaded);
        });
        // It may have to wait for the others, each of which has its own time.
        var queued = TimeSpan.FromTicks(Interlocked.Add(ref _inspectionTicks, patience.Ticks));
        try
        {
            return await reading.WaitAsync(queued, stop);
        }
        finally
        {
            Interlocked.Add(ref _inspectionTicks, -patience.Ticks);
        }
    }
}
