using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Key spaces and the pool. All of this needs a client of the default space, with the role root there.
public sealed partial class RecoverKvClient
{
    internal string Space => _options.Space ?? SpaceName.Default;

    /// <summary>What a suggested command needs to reach that space.</summary>
    internal string SpaceArgument => Space == SpaceName.Default ? "" : $" --space {Space}";

    /// <summary>Creates a key space, and waits until it accepts writes. Connect to it with
    /// <see cref="RecoverKvClientOptions.Space"/>.</summary>
    /// <param name="name">1 to 63 lower-case letters, digits and inner hyphens.</param>
    /// <param name="options">Its settings.</param>
    /// <param name="administrator">Its first user. If the default space has authentication enabled, the default is the
    /// name in this client's certificate. Otherwise the space has no users.</param>
    /// <param name="cancellationToken">Ends the wait, but not the creation.</param>
    /// <exception cref="SpaceException">It was refused.</exception>
    public async Task<SpaceInfo> CreateSpaceAsync(
        string name, SpaceOptions? options = null, SpaceAdministrator? administrator = null,
        CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.Create(Checked(name), SetupOf(options, administrator)), cancellationToken)
            .ConfigureAwait(false)).Spaces![0];

    /// <summary>Creates a key space from a backup, and waits until a quorum of its replicas has the data.</summary>
    /// <param name="name">The name of the new space.</param>
    /// <param name="backup">A file from <c>recoverkv backup</c>.</param>
    /// <param name="bumpRevision">What to add to the revision and the uid. With -1, they continue above all that
    /// clients can have seen. 0 keeps them, the key history and the leases.</param>
    /// <param name="options">Its settings.</param>
    /// <param name="administrator">A user to give the role root. As in <see cref="CreateSpaceAsync"/>, but there is no
    /// default if the backup has authentication enabled.</param>
    /// <param name="cancellationToken">Cancels the restore.</param>
    /// <exception cref="SpaceException">It was refused.</exception>
    public async Task<SpaceInfo> RestoreSpaceAsync(
        string name, Stream backup, long bumpRevision = -1, SpaceOptions? options = null,
        SpaceAdministrator? administrator = null, CancellationToken cancellationToken = default) =>
        (await UploadAsync(
            new(Checked(name), SetupOf(options, administrator)), backup, bumpRevision == -1 ? null : bumpRevision,
            cancellationToken).ConfigureAwait(false)).Spaces![0];

    /// <summary>Sends the command that begins a restore, then the backup, and finishes it.</summary>
    internal async Task<PoolResult> UploadAsync(
        PoolCommand.BeginRestore first, Stream backup, long? bumpRevision, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(backup);
        ArgumentOutOfRangeException.ThrowIfNegative(bumpRevision ?? 0, nameof(bumpRevision));
        var begin = first with { Bump = bumpRevision };
        var begun = await SendAsync(begin, cancellationToken).ConfigureAwait(false);
        try
        {
            var (buffer, offset) = (new byte[Math.Clamp(View.FrameBytes / 4, 16 * 1024, 1024 * 1024)], 0L);
            while (await backup.ReadAtLeastAsync(buffer, buffer.Length, false, cancellationToken).ConfigureAwait(false)
                is > 0 and var count)
            {
                var upload = new PoolCommand.Upload(begin.Space, begin.SpaceId, offset, buffer[..count]);
                await SendAsync(upload, cancellationToken).ConfigureAwait(false);
                offset += count;
            }

            var result = await SendAsync(new PoolCommand.FinishRestore(begin), cancellationToken).ConfigureAwait(false);
            return result with { Warnings = [.. (begun.Warnings ?? []).Union(result.Warnings ?? [])] };
        }
        catch
        {
            await ((Task)SendAsync(new PoolCommand.Abandon(begin.Space, begin.SpaceId), CancellationToken.None))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>All key spaces but the default one, ordered by name.</summary>
    public async Task<IReadOnlyList<SpaceInfo>> ListSpacesAsync(CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.List(), cancellationToken).ConfigureAwait(false)).Spaces!;

    /// <summary>One key space.</summary>
    /// <exception cref="SpaceException">It does not exist.</exception>
    public async Task<SpaceInfo> GetSpaceAsync(string name, CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.List(Checked(name)), cancellationToken).ConfigureAwait(false)).Spaces![0];

    /// <summary>Changes the settings that are not null. Replicas are added or removed in the background.</summary>
    /// <exception cref="SpaceException">It was refused.</exception>
    public async Task<SpaceInfo> UpdateSpaceAsync(
        string name, SpaceOptions options, CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.Update(Checked(name), options), cancellationToken)
            .ConfigureAwait(false)).Spaces![0];

    /// <summary>Begins to move a replica. The space is <see cref="SpaceState.Moving"/> until that is done.</summary>
    /// <param name="name">The space.</param>
    /// <param name="from">The node that loses its replica.</param>
    /// <param name="to">The node that gets one; null lets the pool choose.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="SpaceException">It was refused.</exception>
    public async Task<SpaceMove> MoveSpaceAsync(
        string name, string from, string? to = null, CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.Move(Checked(name), from, to), cancellationToken)
            .ConfigureAwait(false)).Moves![0];

    /// <summary>Deletes a key space. The nodes keep its data for <c>recoverkv.keep-deleted</c>, so that
    /// <see cref="UndoSpaceAsync"/> can bring it back. Its archive is completed if possible, and stays.</summary>
    /// <param name="name">The space.</param>
    /// <param name="confirmation">Its name again.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="SpaceException">It was refused.</exception>
    public async Task DeleteSpaceAsync(
        string name, string confirmation, CancellationToken cancellationToken = default) =>
        await SendAsync(NewDeletion(name, confirmation), cancellationToken).ConfigureAwait(false);

    /// <summary>Deletes a key space without keeping its data, or erases data that is kept. Its archive stays, and
    /// a node that is down keeps its copy until it returns.</summary>
    /// <param name="name">The space.</param>
    /// <param name="confirmation">Its name again.</param>
    /// <param name="cluster">The <see cref="SpaceInfo.Cluster"/> of the store, if the name has several.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="SpaceException">It was refused.</exception>
    public async Task EraseSpaceAsync(
        string name, string confirmation, Guid? cluster = null, CancellationToken cancellationToken = default)
    {
        var command = NewDeletion(name, confirmation) with { Erases = true, Store = cluster?.ToString() };
        // A sequencer of 0.4.0 would ignore the id and delete the live space, but it refuses a plan.
        if (cluster is not null) await PlanAsync(command, cancellationToken).ConfigureAwait(false);
        await SendAsync(command, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Brings a deleted or replaced key space back, with its users and settings and a new cluster id. A space
    /// that has replaced it is kept in turn.</summary>
    /// <param name="name">The space.</param>
    /// <param name="cluster">Its former <see cref="SpaceInfo.Cluster"/>, if several of this name are kept.</param>
    /// <param name="newName">Another name for it, if its own is in use.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="SpaceException">It was refused.</exception>
    public async Task<SpaceInfo> UndoSpaceAsync(
        string name, Guid? cluster = null, string? newName = null, CancellationToken cancellationToken = default)
    {
        var command = new PoolCommand.Undo(Checked(name)) { Store = cluster?.ToString(), NewName = newName };
        return (await SendAsync(command, cancellationToken).ConfigureAwait(false)).Spaces![0];
    }

    /// <summary>The nodes of the pool, with the memory that they have for key spaces.</summary>
    public async Task<IReadOnlyList<PoolNodeInfo>> ListPoolNodesAsync(CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.List(), cancellationToken).ConfigureAwait(false)).Nodes!;

    /// <summary>Begins to move all replicas off a node, except that of the default space, and places no new ones there.
    /// A dry run only returns the moves.</summary>
    /// <exception cref="SpaceException">The other nodes cannot take them all.</exception>
    public async Task<IReadOnlyList<SpaceMove>> DrainNodeAsync(
        string node, bool dryRun = false, CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.Drain(node) { IsDryRun = dryRun }, cancellationToken)
            .ConfigureAwait(false)).Moves!;

    /// <summary>Allows new replicas on a drained node.</summary>
    public Task UndrainNodeAsync(string node, CancellationToken cancellationToken = default) =>
        SendAsync(new PoolCommand.Undrain(node), cancellationToken);

    /// <summary>Begins to spread the replicas evenly over zones and nodes. A dry run only returns the moves.</summary>
    public async Task<IReadOnlyList<SpaceMove>> RebalanceAsync(
        bool dryRun = false, CancellationToken cancellationToken = default) =>
        (await SendAsync(new PoolCommand.Rebalance { IsDryRun = dryRun }, cancellationToken)
            .ConfigureAwait(false)).Moves!;

    /// <summary>Sends a step of a backup to a node's replica of a space, with the rights of the pool's root.</summary>
    internal async Task<byte[]> RelayBackupAsync(
        string space, string node, byte[] request, CancellationToken cancellation = default) =>
        (await SendAsync(new PoolCommand.Backup(Checked(space), node, request), cancellation)
            .ConfigureAwait(false)).Data ?? [];

    private static string Checked(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return SpaceName.Check(name) is { } problem
            ? throw new SpaceException(SpaceError.Invalid, $"{problem}.")
            : name;
    }

    private static PoolCommand.Delete NewDeletion(string name, string confirmation) => name == confirmation
        ? new(Checked(name))
        : throw new SpaceException(SpaceError.Invalid, "To delete a key space with all its data, repeat its name.");

    internal static PoolCommand.Choices SetupOf(SpaceOptions? options, SpaceAdministrator? administrator)
    {
        if (administrator?.Password is not { } password) return new(options, administrator?.Name);
        RecoverKvClientOptions.CheckPassword(password);
        return new(options, administrator.Name, PasswordHash.Create(password));
    }

    /// <summary>Sends the dry run of a command that may follow.</summary>
    internal Task<PoolResult> PlanAsync(PoolCommand command, CancellationToken cancellation) =>
        SendAsync(command with { IsDryRun = true, Token = Guid.NewGuid() }, cancellation);

    /// <summary>Sends any command about the pool.</summary>
    internal Task<PoolResult> SendAsync(PoolCommand command, CancellationToken cancellation)
    {
        // A hash signs tokens, so it is as secret as its password.
        if (command is PoolCommand.Create { Setup.PasswordHash: not null }
            or PoolCommand.BeginRestore { Setup.PasswordHash: not null }
            or PoolCommand.FinishRestore { Begin.Setup.PasswordHash: not null })
            _options.CheckPasswordTargets(Map.Table!.Called.Select(n => n.Where));
        return ClientCall.Run(
            () => new PoolRequests(Map, _core.PendingRequests, _clock, _options.Deadline)
                .SendAsync(command, cancellation));
    }
}
