using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>A key space that a command creates from a backup.</summary>
internal sealed class NewSpace(
    string name, IReadOnlyList<string> contact, RecoverKvClientOptions connection, SpaceOptions settings,
    SpaceAdministrator? administrator)
{
    /// <summary>Whether it takes the place of an existing space of that name.</summary>
    public bool Replaces { get; init; }

    /// <inheritdoc cref="PoolCommand.IsForced"/>
    public bool IsForced { get; init; }

    /// <summary>Checks that the pool responds and the name is free, and only then makes and uploads a backup.</summary>
    /// <param name="prepare">Gets a path for a temporary file. Returns the backup and the bump of its revision.</param>
    /// <param name="cancellation">Cancels it.</param>
    /// <exception cref="CommandFailedException">The space exists.</exception>
    public async Task<SpaceInfo> CreateAsync(
        Func<string, Task<(string Backup, long Bump)>> prepare, CancellationToken cancellation)
    {
        await using var client = await RecoverKvClient.ConnectAsync(contact, connection, cancellation);
        var other = (await client.ListSpacesAsync(cancellation)).FirstOrDefault(space => space.Name == name);
        if (other is not null && (!Replaces || other.IsOrphaned || other.State == SpaceState.Creating))
            throw new CommandFailedException(other.State == SpaceState.Creating
                ? $"the key space {name} is still being created; wait{(Replaces ? "" : ", or delete it")}"
                : other.IsOrphaned ? $"an orphaned key space {name} exists; use `recoverkv pool adopt`, or delete it"
                : $"the key space {name} already exists; use a new name, or `recoverkv space restore --replace`");
        var directory = BackupStreams.CreateDirectory();
        try
        {
            var (backup, bump) = await prepare(Path.Combine(directory.FullName, "backup.rkv"));
            await using var file = File.OpenRead(backup);
            return other is null
                ? await client.RestoreSpaceAsync(name, file, bump, settings, administrator, cancellation)
                : await client.ReplaceSpaceAsync(name, file, bump, settings, administrator, IsForced, cancellation);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
