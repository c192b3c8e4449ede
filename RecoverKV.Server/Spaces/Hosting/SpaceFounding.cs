using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Makes a new space ready for clients, on its first node. Every step can be repeated.</summary>
internal sealed class SpaceFounding(SpaceHost host, NodeCall.Prepare call)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(10);

    private SpaceRecord Space =>
        host.Catalogue.Current.ById.GetValueOrDefault(call.Space) is { Phase: not SpacePhase.Deleted } space
            ? space
            : throw new SpaceException(SpaceError.NotFound, $"{host.Self} does not know the space, or it has been deleted");

    /// <summary>The response has the report of this node's replica, unless the space is already open.</summary>
    public async Task<NodeResponse> RunAsync(CancellationToken stop)
    {
        if (Space.Phase == SpacePhase.Open) return new NodeResponse();
        var data = host.Catalogue.DirectoryOf(Space);
        var source = call.Source is null ? data : host.Catalogue.DirectoryOf(call.Source.Space);
        var bytes = Space.Phase == SpacePhase.Restoring ? await SpaceFiles.MeasureAsync(source, stop) : 0;
        var (_, predecessor, warning) = Space.Phase == SpacePhase.Restoring
            ? await RestoreAsync(source, data, Formation.Patience(bytes), stop)
            : new PresentUsers();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Formation.Patience(bytes));
        while (host.Find(Space.Id)?.Service != Service.Full) await Task.Delay(Poll, limit.Token);
        var replica = host.Find(Space.Id)!;
        if ((await replica.ReportAsync()).UsedBytes is var used && used > Math.Max(Space.Quota, Space.Overuse))
            throw new SpaceException(SpaceError.NoCapacity, $"the data needs a quota of {ByteSize.Up(used)}");

        await using var client = await replica.Store.ConnectAsync(Principal.Node, limit.Token);
        await SecureAsync(client, limit.Token);
        await AwaitMembersAsync(client, await RecordRosterAsync(client, limit.Token), bytes, stop);
        return new NodeResponse { Replica = await replica.ReportAsync(), Predecessor = predecessor, Warning = warning };
    }

    private async Task<PresentUsers> RestoreAsync(string source, string data, TimeSpan patience, CancellationToken stop)
    {
        if (await OnDiskAsync(() => Directory.Exists(data))) return new();
        var backup = call.Source is null
            ? await OnDiskAsync(() => SpaceFiles.Verify(data, host.Settings, call.Memory))
            : null;
        var edit = backup is null || call.Reached is null
            ? new RestoreEdit(call.Bump, KeepsLeases: !call.EndsLeases)
            : new RevisionBump().EditOf(backup, [call.Reached]);
        var present = await PresentUsers.FindAsync(host, Space, call, backup?.Cluster ?? Guid.Empty, stop);
        edit = edit with { Users = present.Users };
        return await OnDiskAsync(() =>
        {
            host.Disk.MakeRoom(Math.Max(call.WorkingBytes, SpaceFiles.SizeOf(source)));
            using var claim = host.Memory.Open();
            if (backup is not null) SpaceFiles.Restore(data, host.Settings, backup, edit);
            else SpaceFiles.RescueFrom(source, call.Source!.View, data, host.Settings, edit, claim.Loaded);
            return present;
        });

        async Task<T> OnDiskAsync<T>(Func<T> work)
        {
            try
            {
                return await OwnThread.Run(work, CancellationToken.None).WaitAsync(patience, stop);
            }
            catch (BadBackupException e) when (call.Source is null)
            {
                var text = e.Message.Replace(SpaceFiles.BackupOf(data), "the file", StringComparison.Ordinal);
                throw new SpaceException(SpaceError.Invalid, text);
            }
        }
    }

    private async Task SecureAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        if (call.Administrator is null && (!call.NeedsAuth || await client.IsAuthEnabledAsync(cancellation))) return;
        var name = call.Administrator ?? call.Creator ?? throw new SpaceException(
            SpaceError.Invalid,
            call.Source is null
                ? "the pool has authentication enabled, so the space needs an administrator (--admin)"
                : "the pool has authentication enabled, but this data has none; log in with a client certificate, "
                    + "which becomes its administrator, or bring it back open with --restore-users");
        await SpaceUsers.EnableAsync(client, name, call.Hash, cancellation);
    }

    // Once a space is open, its replicas start as joining nodes, so each must have a view with a roster by then.
    // Returns the epoch of that view.
    private async Task<long> RecordRosterAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        var view = await client.ReadViewAsync(ReadConsistency.Linearizable, cancellation);
        if (view.MembershipVersion == 0)
        {
            // Adding a member again records the roster.
            await client.AddMemberAsync(host.Self, host.Settings.Self.Endpoint, 0, cancellation);
            view = await client.ReadViewAsync(ReadConsistency.Linearizable, cancellation);
        }

        return view.Epoch;
    }

    private async Task AwaitMembersAsync(RecoverKvClient client, long epoch, long bytes, CancellationToken stop)
    {
        var formation = new Formation(host.Time, bytes);
        for (var pause = Poll; ; pause = TimeSpan.FromMilliseconds(Math.Min(2 * pause.TotalMilliseconds, 250)))
        {
            var replicas = (await client.GetStatusAsync(stop)).Nodes.Where(node => node.Mode != NodeMode.Dead)
                .Select(node => new Formation.Replica(
                    node.Node,
                    node is { IsServing: true, Figures.Standing: NodeStanding.Member } && node.Epoch >= epoch,
                    node.Figures?.TransferProgress ?? 0));
            if (formation.IsComplete(Space, [.. replicas])) return;
            await Task.Delay(pause, stop);
        }
    }
}
