using System.Runtime.CompilerServices;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Stores;

/// <summary>An archive in a directory. A network file system can hang, so each call has a thread of its own, which a
/// cancellation abandons.</summary>
internal sealed class DirectoryStore(string root) : IObjectStore
{
    private const string Drafts = ".partial";
    private const int Page = 1000;

    /// <inheritdoc/>
    public Task PutAsync(string path, ArraySegment<byte> content, CancellationToken cancellation) => RunAsync(
        "write to", () =>
        {
            var (target, draft) = (PathOf(path), NewDraft());
            DurableFiles.CreateDirectory(Path.GetDirectoryName(target)!);
            try
            {
                using (var file = PrivateFile.Create(draft)) file.Write(content);
                DurableFiles.Publish(draft, target);
                return true;
            }
            finally
            {
                File.Delete(draft);
            }
        }, cancellation);

    /// <inheritdoc/>
    public Task<byte[]?> GetAsync(string path, CancellationToken cancellation) => RunAsync("read", () =>
    {
        try
        {
            var file = new FileInfo(PathOf(path));
            return file.Length <= ObjectSeal.MaxBytes
                ? File.ReadAllBytes(file.FullName)
                : throw new BadObjectException(path, $"has been altered: it has {file.Length} bytes");
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }, cancellation);

    /// <inheritdoc/>
    public Task DeleteAsync(string path, CancellationToken cancellation) => RunAsync("delete from", () =>
    {
        var target = PathOf(path);
        if (path.EndsWith('/')) DurableFiles.DeleteEmpty(target, target);
        else if (new FileInfo(target) is { Exists: true } file) file.Delete();
        return true;
    }, cancellation);

    /// <inheritdoc/>
    public async IAsyncEnumerable<StoredObject> ListAsync(
        string directory, string after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var pages =
            await RunAsync("list", () => List(directory, after).Chunk(Page).GetEnumerator(), cancellation);
        while (await RunAsync("list", pages.MoveNext, cancellation))
        {
            foreach (var entry in pages.Current) yield return entry;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    private string PathOf(string path) => path.Split('/').Aggregate(root, DeviceNames.Combine);

    private IEnumerable<StoredObject> List(string directory, string after)
    {
        try
        {
            return new DirectoryInfo(PathOf(directory)).EnumerateFileSystemInfos()
                .Where(entry => string.CompareOrdinal(DeviceNames.Unescape(entry.Name), after) > 0 && entry.Exists)
                .Select(entry => entry is FileInfo file
                    ? new StoredObject(file.Name, file.Length, file.LastWriteTimeUtc)
                    : new StoredObject($"{DeviceNames.Unescape(entry.Name)}/"));
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    // It also deletes the drafts of nodes that were killed.
    private string NewDraft()
    {
        var drafts = new DirectoryInfo(Path.Combine(root, Drafts));
        DurableFiles.CreateDirectory(drafts.FullName);
        foreach (var old in drafts.GetFiles().Where(file => file.LastWriteTimeUtc < DateTime.UtcNow.AddDays(-1)))
            old.Delete();
        return Path.Combine(drafts.FullName, $"{Guid.NewGuid():N}");
    }

    private async Task<T> RunAsync<T>(string verb, Func<T> work, CancellationToken cancellation)
    {
        try
        {
            return await OwnThread.Run(work, cancellation).WaitAsync(cancellation);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ArchiveException($"cannot {verb} {root}: {e.Message}");
        }
    }
}
