using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage.DataDirectory;

/// <summary>Finds the <see cref="Remedies"/> for code that knows only a replica's files.</summary>
internal static class DirectoryRemedies
{
    /// <param name="file">A file in a data directory, which for a key space is <c>spaces/NAME.ID</c>.</param>
    public static Remedies Of(string file) =>
        new FileInfo(file).Directory is { Parent.Name: DirectoryContents.Spaces } directory
        && directory.Name.Split('.') is [var name, { Length: 12 }]
            ? Remedies.OfSpace(name.TrimStart('_'))
            : Remedies.OfCluster;
}
