using Microsoft.Data.Sqlite;
using RecoverKV.Actors;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Scan;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Wire;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server;

/// <summary>Checks that a node's keys and values leave space for writes with these settings, because one full member
/// stops the writes of all. A running node is asked for its status, and a stopped one's files are read.</summary>
/// <param name="settings">The settings with which the node is to start.</param>
/// <param name="isRunning">Whether a process has the node's port.</param>
/// <param name="warn">Takes what the start would not make worse.</param>
/// <param name="fail">Takes what would stop writes.</param>
internal sealed class StoredDataCheck(
    NodeSettings settings, bool isRunning, Action<string> warn, Action<Exception> fail)
{
    // No record takes this many times as much memory as it takes on disk.
    private const int MaxExpansion = 32;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private ListenerContext? _context;
    private bool _isSilent;

    // The quota and the flag are those of the running node.
    private sealed record Use(long Bytes, long? Quota = null, bool IsFull = false);

    public async Task RunAsync()
    {
        var root = Path.Combine(settings.Data, DirectoryContents.Spaces);
        var catalogue = new CatalogueFiles(root, problem => warn(problem.Message)).Read()?.Catalogue;
        var spaces = (catalogue ?? Catalogue.Empty).Spaces.Values
            .Where(space => space.RunsOn(settings.Self.Node.Name))
            .Select(space => (space.Name, Data: DeviceNames.Combine(root, space.Directory))).ToList();
        var (quota, overhead) = (settings.Quota.Memory, spaces.Count * SpaceRecord.Overhead);
        // A default space with a configured quota has that to itself.
        var shared = Math.Max(0, settings.Memory.Quota - (settings.HasAutoQuota ? 0 : quota));
        var most = MaxExpansion * spaces.Select(space => space.Data).Append(settings.Data).Sum(FileBytes);
        if (!Fills(most, quota) && (spaces.Count == 0 || !Fills(most + overhead, shared))) return;

        var own = await MeasureAsync(space: "", settings.Data);
        if (own is not null && Fills(own.Bytes, quota))
        {
            // No data exceeds the quota under which it was written.
            Report(
                isNew: own.Quota is { } present ? quota < present : own.Bytes > quota,
                $"The keys and values take {ByteSize.Down(own.Bytes)}, and the memory quota is {ByteSize.Down(quota)}",
                quota < settings.Memory.Quota
                    ? "raise recoverkv.quota.memory"
                    : "give the node more memory (recoverkv.memory-limit, recoverkv.quota.memory)");
        }

        if (spaces.Count == 0) return;
        var (used, isShort) = (overhead + (settings.HasAutoQuota ? own?.Bytes ?? 0 : 0), false);
        foreach (var (name, data) in spaces)
        {
            if (await MeasureAsync(name, data) is not { } use) continue;
            used += use.Bytes;
            isShort |= use is { IsFull: true, Quota: { } its } && !Fills(use.Bytes, its);
        }

        if (!Fills(used, shared)) return;
        Report(
            isNew: !isShort,
            $"The key spaces take {ByteSize.Down(used)}, and the node has {ByteSize.Down(shared)} of memory for them",
            "give the node more memory (recoverkv.memory-limit), or move spaces to other nodes"
            + (settings.HasAutoQuota ? "" : ", or lower recoverkv.quota.memory, which the default space reserves"));
    }

    // As in the status, a store is full within a 64th of its limit.
    private static bool Fills(long bytes, long limit) => bytes + limit / 64 > limit;

    private static long FileBytes(string data) => new[] { CheckpointFile.Name, JournalFile.Name }
        .SelectMany(name => JournalFile.Files(Path.Combine(data, name)))
        .Sum(file => new FileInfo(file) is { Exists: true } found ? found.Length : 0);

    private void Report(bool isNew, string sizes, string remedy)
    {
        if (!isNew) warn($"{sizes}, so writes that add data are refused. Delete keys, or {remedy}");
        else
            fail(new NodeFailedException(
                $"{sizes}, so this node would stop all writes that add data. First delete keys, or {remedy}."));
    }

    // Null, with a warning, if the size is unknown.
    private async Task<Use?> MeasureAsync(string space, string data)
    {
        if (!RescueSource.IsDataDirectory(data)) return new Use(0);
        if (_isSilent) return null;
        try
        {
            if (isRunning) return await AskAsync(space);
            using var replica = new StoppedReplica(data);
            var quota = Math.Max(settings.Quota.Memory, settings.Memory.Quota);
            var most = (quota + settings.Memory.Heap) / 2;
            return replica.Measure(most) is var (bytes, isAll) && (isAll || bytes > quota)
                ? new Use(bytes)
                : throw new NodeFailedException($"loading it takes more than {ByteSize.Down(most)}");
        }
        catch (Exception e) when (PeerConnector.IsFailure(e) || e is NodeFailedException or SqliteException
            or FormatException or InvariantViolationException or InvalidCastException or InvalidOperationException
            or UnauthorizedAccessException)
        {
            // Each further space would wait as long.
            _isSilent = e is OperationCanceledException;
            var why = _isSilent ? $"{settings.Self.Endpoint} does not respond" : e.OneLine();
            warn($"cannot tell whether the data in {data} fits the memory: {why}");
            return null;
        }
    }

    // A client would also connect to the other nodes, once for each space.
    private async Task<Use> AskAsync(string space)
    {
        using var limit = new CancellationTokenSource(Patience);
        var (_, stream, incoming) =
            await PeerConnector.OpenBareAsync(_context ??= new ListenerContext(settings), settings.Self, limit.Token);
        using (incoming)
        await using (stream)
        {
            await Handshake.SendAsync(stream, new HandshakeRequest(Role.Client, Space: space).Encode(), limit.Token);
            if (HandshakeResponse.Decode(await ReceiveAsync()) is var response and not { Version: > 0 })
                throw new IOException(response?.Refusal ?? "another program has the node's port");
            incoming.Trust(ClientLimits.FrameBytes);
            var request = new NodeStatusRequest(1);
            await Handshake.SendAsync(
                stream, [.. ClientCodec.Head(request), .. ClientCodec.Encode(request).ToArray()], limit.Token);
            while (true)
            {
                if (ClientCodec.Decode(await ReceiveAsync()) is not NodeStatus status) continue;
                return status.Figures is { } figures && status.Node == settings.Self.Node.Name
                    ? new Use(figures.MemoryBytes, figures.MemoryQuota, figures.IsFull)
                    : throw new IOException(status.Reason ?? $"{status.Node} has the node's port");
            }
        }

        async Task<byte[]> ReceiveAsync() => await Handshake.ReceiveAsync(stream, incoming, limit.Token)
            ?? throw new IOException("the node has closed the connection");
    }
}
