using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Archive.Stores;

/// <summary>An entry of a listing.</summary>
/// <param name="Name">Its name within the directory. That of a subdirectory ends with a slash.</param>
/// <param name="Bytes">Its size.</param>
/// <param name="Stored">When it was written, by the clock of the store, in UTC.</param>
internal readonly record struct StoredObject(string Name, long Bytes = 0, DateTime Stored = default);

/// <summary>What an archive needs of a bucket or a directory. Every failure is an
/// <see cref="Format.ArchiveException"/>. Thread-safe.</summary>
internal interface IObjectStore : IDisposable
{
    static IObjectStore Open(ArchiveLocation location) => location.Bucket is null
        ? new DirectoryStore(location.Path)
        : new S3Store(location, Environment.GetEnvironmentVariable);

    /// <summary>Writes an object durably. It appears whole or not at all.</summary>
    Task PutAsync(string path, ArraySegment<byte> content, CancellationToken cancellation);

    /// <summary>Reads an object; null if there is none.</summary>
    Task<byte[]?> GetAsync(string path, CancellationToken cancellation);

    /// <summary>Deletes an object, if it exists. A path that ends with a slash names an empty directory.</summary>
    Task DeleteAsync(string path, CancellationToken cancellation);

    /// <summary>The entries of a directory whose names sort after a text, in any order.</summary>
    IAsyncEnumerable<StoredObject> ListAsync(string directory, string after, CancellationToken cancellation);
}
