using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Stores;
using RecoverKV.Server.Common;

namespace RecoverKV.Server.Backups;

/// <summary>The key space that a command reads from an archive, and those that it leaves out.</summary>
/// <param name="Space">The one that it reads.</param>
/// <param name="Others">The archive's other spaces; null if they are unknown.</param>
/// <param name="Note">What the operator must know about the others; null if there are none.</param>
internal sealed record ArchiveCoverage(string Space, IReadOnlyList<string>? Others, string? Note)
{
    public static async Task<ArchiveCoverage> ReadAsync(
        IObjectStore store, string space, CancellationToken cancellation)
    {
        try
        {
            var others = (await ClusterArchive.SpacesAsync(store, cancellation)).FindAll(name => name != space);
            return new ArchiveCoverage(space, others, others.Count == 0 ? null
                : $"this covers only the key space {space}. The archive also has {string.Join(", ", others)}; select "
                    + "each with --space, or use `pool restore` and `archive verify --all-spaces`");
        }
        catch (ArchiveException e)
        {
            // A tenant's credentials may reach only its own part.
            return new ArchiveCoverage(
                space, null, $"this covers only the key space {space}, and the archive may have others: {e.Message}");
        }
    }

    public void Report(IStepProgress progress)
    {
        if (Note is not null) progress.Report($"note: {Note}");
    }
}
