using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary>A key space that a command creates from a backup.</summary>
internal sealed class NewSpace(
    string name, IReadOnlyList<string> contact, RecoverKvClientOptions connection, SpaceOptions settings,
    SpaceAdministrator? administrator)
{
    public string Name => name;

    public bool HasAdministrator => administrator is not null;

    /// <summary>Whether it takes the place of an existing space of that name.</summary>
    public bool Replaces { get; init; }

    /// <inheritdoc cref="PoolCommand.BeginRestore.IsForced"/>
    public bool IsForced { get; init; }

    /// <inheritdoc cref="PoolCommand.BeginRestore.Erases"/>
    public bool Erases { get; init; }

    public Task<RecoverKvClient> ConnectAsync(CancellationToken cancellation) =>
        RecoverKvClient.ConnectAsync(contact, connection, cancellation);

    /// <summary>Checks that the pool would take it, before the work of making a backup.</summary>
    /// <exception cref="CommandFailedException">The name is taken, or there is nothing to replace.</exception>
    public Task<PoolChange> PlanAsync(
        RecoverKvClient client, IReadOnlyList<SpaceInfo> listed, CancellationToken cancellation)
    {
        var other = listed.Where(space => space.Name == name).MinBy(space => space.IsOrphaned);
        var problem = other switch
        {
            null => Replaces ? $"there is no key space {name} to replace; omit --replace to create it" : null,
            { State: SpaceState.Creating } =>
                $"the key space {name} is still being created; wait{(Replaces ? "" : ", or delete it")}",
            { IsOrphaned: true } => $"an orphaned key space {name} exists; use `recoverkv pool adopt`, or delete it",
            _ => Replaces ? null
                : $"the key space {name} already exists; use --replace with `space restore`, or another name",
        };
        if (problem is not null) throw new CommandFailedException(problem);
        var command = new PoolCommand.BeginRestore(name, RecoverKvClient.SetupOf(settings, administrator), Replaces);
        return PoolChange.PlanAsync(
            client, command with { IsForced = IsForced, Erases = Erases }, cancellation, other?.Cluster ?? Guid.Empty);
    }
}
