using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Backups;

/// <summary>Finds the key spaces that a backup of the default space lacks.</summary>
internal static class OtherSpaces
{
    /// <summary>Those in the catalogue of a verified backup. Reading it needs no role in the cluster.</summary>
    public static List<string> RecordedIn(string path, BackupInfo backup)
    {
        try
        {
            return RecordedSpaces.Of(path, backup).Open.ConvertAll(space => space.Name);
        }
        catch (BadCatalogueException)
        {
            return ["(unreadable catalogue)"];
        }
    }

    /// <summary>Those that a client's new backup lacks; none if the client has named its key space.</summary>
    public static async Task<List<string>> FindAsync(
        RecoverKvClient client, string path, BackupInfo backup, CancellationToken cancellation) =>
        client.Options.Space is null ? [.. RecordedIn(path, backup), .. await OrphansAsync(client, cancellation)] : [];

    private static async Task<IEnumerable<string>> OrphansAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        var faults = (await client.StatusOfMembersAsync(cancellation)).Nodes
            .Where(node => node.Figures is { HasSpaces: true }).Select(node => node.Figures!.PoolFaults ?? []).ToList();
        if (faults.Count == 0) return [];
        try
        {
            return (await client.ListSpacesAsync(cancellation))
                .Where(space => space.IsOrphaned).Select(space => $"{space.Name} (orphaned)").Distinct();
        }
        catch (RecoverKvException)
        {
            // The list needs the role root. The status has no names, but needs no role.
            var isAny = faults.Exists(all => all.Any(fault => fault.Kind == PoolFaultKind.SpaceOrphaned));
            return isAny ? ["(orphaned)"] : [];
        }
    }
}
