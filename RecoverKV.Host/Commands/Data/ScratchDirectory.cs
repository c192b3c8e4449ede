using RecoverKV.Actors.Storage;

namespace RecoverKV.Host.Commands;

/// <summary>A temporary directory. Disposing deletes it, with the parents that it has created if they are empty.
/// </summary>
internal sealed class ScratchDirectory : IDisposable
{
    private readonly string _path;
    private readonly string? _firstCreated;

    /// <param name="parent">Where it is; null for $TMPDIR.</param>
    public ScratchDirectory(string? parent)
    {
        _firstCreated = parent is null ? null : DurableFiles.FirstMissing(parent);
        _path = parent is null
            ? BackupStreams.CreateDirectory().FullName
            : Path.Combine(parent, $"recoverkv-{Guid.NewGuid():N}.partial");
        BackupCommands.Run(() => DurableFiles.CreateDirectory(_path));
    }

    public string File(string name) => Path.Combine(_path, name);

    /// <inheritdoc/>
    public void Dispose()
    {
        Directory.Delete(_path, recursive: true);
        DurableFiles.DeleteEmpty(Path.GetDirectoryName(_path)!, _firstCreated);
    }
}
