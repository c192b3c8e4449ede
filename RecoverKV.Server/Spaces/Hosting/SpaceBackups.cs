using System.Threading.Channels;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Links;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Serves <see cref="RelayedBackup">backups</see> of this node's replicas. It reads them with the node's own
/// rights, because the controller has checked that the pool's root asks. Thread-safe.</summary>
internal sealed class SpaceBackups(SpaceHost host)
{
    private const int MaxRunning = 16;
    private static readonly TimeSpan RespondWithin = TimeSpan.FromSeconds(2), Abandoned = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<Guid, Transfer> _transfers = [];

    private sealed record Transfer(Channel<byte[]> Slices, CancellationTokenSource Life)
    {
        public (int Index, Task<byte[]>? Slice) Latest { get; set; } = (-1, null);
    }

    public async Task<byte[]> ServeAsync(Guid space, byte[] request)
    {
        var slice = SliceAsync(space, NodeJson.Decode<RelayedBackup.Pull>(request));
        await ((Task)slice.WaitAsync(RespondWithin)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return slice.IsCompleted ? await slice : [];
    }

    private SpaceException Unavailable(string text) => new(SpaceError.Unavailable, $"{host.Self}: {text}");

    private Task<byte[]> SliceAsync(Guid space, RelayedBackup.Pull pull)
    {
        lock (_gate)
        {
            var transfer = _transfers.GetValueOrDefault(pull.Transfer)
                ?? (pull.Index == 0 ? Start(space, pull.Transfer) : throw Unavailable("the transfer was interrupted"));
            transfer.Life.CancelAfter(Abandoned);
            if (pull.Index == transfer.Latest.Index + 1) transfer.Latest = (pull.Index, NextAsync(transfer));
            return pull.Index == transfer.Latest.Index
                ? transfer.Latest.Slice!
                : throw Unavailable("the transfer is at another position");
        }
    }

    private async Task<byte[]> NextAsync(Transfer transfer) =>
        await transfer.Slices.Reader.WaitToReadAsync() && transfer.Slices.Reader.TryRead(out var slice)
            ? slice
            : throw Unavailable("the transfer is complete");

    private Transfer Start(Guid space, Guid id)
    {
        if (host.Find(space) is not { Service: not Service.None } replica)
            throw Unavailable("its replica does not serve");
        if (_transfers.Values.Count(other => !other.Slices.Reader.Completion.IsCompleted) >= MaxRunning)
            throw Unavailable("too many backups are running");
        var transfer = _transfers[id] = new Transfer(
            Channel.CreateBounded<byte[]>(1), CancellationTokenSource.CreateLinkedTokenSource(replica.Stopping));
        _ = Task.Run(() => RunAsync(replica, id, transfer));
        return transfer;
    }

    private async Task RunAsync(HostedSpace replica, Guid id, Transfer transfer)
    {
        var (slices, life) = (transfer.Slices.Writer, transfer.Life.Token);
        try
        {
            await using var connection = await replica.Store.ConnectAsync(Principal.Node, life);
            var parts = StateParts.ReadAsync(connection, host.Self, life);
            var sliceBytes = Math.Clamp(host.Settings.FrameSize / 4, 16 * 1024, 512 * 1024);
            await foreach (var slice in RelayedBackup.SliceAsync(parts, sliceBytes))
                await slices.WriteAsync(slice, life);
            slices.Complete();
        }
        catch (Exception e)
        {
            slices.TryComplete(Unavailable(FailureText.Describe(e).TrimEnd('.')));
        }

        await Task.Delay(Timeout.Infinite, life).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate) _transfers.Remove(id);
        transfer.Life.Dispose();
    }
}
