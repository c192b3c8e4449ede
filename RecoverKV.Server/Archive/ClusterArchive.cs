using Google.Protobuf;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Archive.Stores;

namespace RecoverKV.Server.Archive;

/// <summary>The objects of one cluster, below <c>SPACE/CLUSTER/</c>. Objects with unknown names are ignored.
/// Thread-safe.</summary>
/// <param name="store">The bucket or directory.</param>
/// <param name="space">The key space.</param>
/// <param name="cluster">The cluster id.</param>
/// <param name="keys">Gives the current keys.</param>
internal sealed class ClusterArchive(IObjectStore store, string space, Guid cluster, Func<KeyRing> keys)
{
    private readonly string _root = $"{space}/{cluster:D}/";

    public string Space => space;

    public Guid Cluster => cluster;

    /// <inheritdoc cref="KeyRing.CurrentId"/>
    public string KeyId => keys().CurrentId;

    /// <summary>The key spaces that have written to a store, by name.</summary>
    public static async Task<List<string>> SpacesAsync(IObjectStore store, CancellationToken cancellation)
    {
        var names = await store.ListAsync("", "", cancellation).Where(entry => entry.Name.EndsWith('/'))
            .Select(entry => entry.Name[..^1]).Where(Client.SpaceName.IsValid).Order(StringComparer.Ordinal)
            .ToListAsync(cancellation);
        return await ReadAhead.Of(names, 8, (name, token) => ClustersAsync(store, name, token).AsTask(), cancellation)
            .Where(async (found, _) => (await found.Read).Count > 0).Select(found => found.Name)
            .ToListAsync(cancellation);
    }

    /// <summary>The clusters that have written to a store.</summary>
    public static ValueTask<List<Guid>> ClustersAsync(
        IObjectStore store, string space, CancellationToken cancellation) => store
        .ListAsync($"{space}/", "", cancellation)
        .Select(entry => Guid.TryParseExact(entry.Name.TrimEnd('/'), "D", out var id) ? id : Guid.Empty)
        .Where(id => id != Guid.Empty).Order().ToListAsync(cancellation);

    /// <summary>The clusters of any key space in the same store.</summary>
    public async Task<List<ClusterArchive>> SiblingsAsync(string name, CancellationToken cancellation) =>
        (await ClustersAsync(store, name, cancellation)).ConvertAll(id => Sibling(name, id));

    public ClusterArchive Sibling(string name, Guid id) => new(store, name, id, keys);

    /// <summary>The snapshots, oldest first.</summary>
    public ValueTask<List<SnapshotName>> SnapshotsAsync(CancellationToken cancellation) => store
        .ListAsync(_root + SnapshotName.Directory, "", cancellation)
        .Select(entry => SnapshotName.Parse(entry.Name, entry.Stored, entry.Bytes)).OfType<SnapshotName>()
        .OrderBy(name => (name.End.Uid, name.Stored, name.Id)).ToListAsync(cancellation);

    /// <summary>The segments that end after a uid, in any order.</summary>
    public IAsyncEnumerable<SegmentName> SegmentsAsync(long after, CancellationToken cancellation) => store
        .ListAsync(_root + SegmentName.Directory, after == 0 ? "" : $"{after + 1:D16}", cancellation)
        .Select(entry => SegmentName.Parse(entry.Name, entry.Bytes)).OfType<SegmentName>();

    /// <summary>The parts of all snapshots, including unfinished ones.</summary>
    public IAsyncEnumerable<StoredObject> PartsAsync(CancellationToken cancellation) =>
        store.ListAsync(_root + SnapshotName.PartDirectory, "", cancellation);

    /// <summary>Checks that all parts of a snapshot exist, without reading them.</summary>
    public async Task CheckPartsAsync(SnapshotName name, Manifest manifest, CancellationToken cancellation)
    {
        var present = await store.ListAsync(_root + SnapshotName.PartDirectory, name.PartPrefix, cancellation)
            .Select(part => SnapshotName.PartDirectory + part.Name).ToHashSetAsync(null, cancellation);
        if (Enumerable.Range(0, manifest.Parts).Select(name.PartPath).Except(present).FirstOrDefault() is { } path)
            throw Bad(path, "is missing");
    }

    /// <summary>Checks that overlapping segments agree. They do not if a second cluster runs on copies of the data
    /// directories, and so has the same id. Nothing tells which of the two is the original.</summary>
    public async Task CompareAsync(
        IEnumerable<(SegmentName Earlier, SegmentName Later)> overlaps, CancellationToken cancellation)
    {
        foreach (var (earlier, later) in overlaps)
        {
            try
            {
                var shared =
                    (await ReadAsync(earlier, cancellation)).Requests().Skip((int)(later.First - earlier.First))
                    .Zip((await ReadAsync(later, cancellation)).Requests(), (a, b) => a.Span.SequenceEqual(b.Span));
                if (shared.All(isEqual => isEqual)) continue;
            }
            catch (BadObjectException)
            {
                // Whoever needs that object reports it.
                continue;
            }

            throw new ArchiveException(
                $"{_root}{earlier.Path} and {later.Path} have different writes after uid {later.First - 1}: a second "
                + "cluster has run on copies of data directories. Give it another recoverkv.archive.url, and move its "
                + "objects away");
        }
    }

    /// <summary>Seals and stores an object, and returns its stored size.</summary>
    public async Task<int> WriteAsync(string path, byte[] content, CancellationToken cancellation)
    {
        var bytes = ObjectSeal.Seal(_root + path, content, keys());
        await store.PutAsync(_root + path, bytes, cancellation);
        return bytes.Count;
    }

    public Task<Segment> ReadAsync(SegmentName name, CancellationToken cancellation) => ReadAsync(
        name.Path,
        bytes => Segment.Parser.ParseFrom(bytes) is { Membership: not null } segment
            && segment.Requests().Count() == name.End.Uid - name.First + 1
                ? segment
                : throw new FormatException("its entries do not match its name"),
        cancellation);

    public Task<Manifest> ReadAsync(SnapshotName name, CancellationToken cancellation) => ReadAsync(
        name.Path,
        bytes => Manifest.Parser.ParseFrom(bytes) is { Membership: not null, KeyParts: >= 0 } manifest
            && manifest.KeyParts < manifest.Parts
                ? manifest
                : throw new FormatException("it is incomplete"),
        cancellation);

    public Task<StateChunk> ReadPartAsync(SnapshotName name, int index, CancellationToken cancellation) =>
        ReadAsync(name.PartPath(index), bytes => StateCodec.DecodeChunk(bytes), cancellation);

    public Task DeleteAsync(string path, CancellationToken cancellation) =>
        store.DeleteAsync(_root + path, cancellation);

    /// <summary>Deletes all its objects. The snapshots go first, so that no remainder looks restorable.</summary>
    public async Task<(int Objects, long Bytes)> PurgeAsync(CancellationToken cancellation)
    {
        var (count, bytes) = (0, 0L);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = cancellation };
        foreach (var directory in (string[])[SnapshotName.Directory, SegmentName.Directory, SnapshotName.PartDirectory])
        {
            var objects = await store.ListAsync(_root + directory, "", cancellation).ToListAsync(cancellation);
            await Parallel.ForEachAsync(
                objects, parallel, async (entry, token) => await DeleteAsync(directory + entry.Name, token));
            await DeleteAsync(directory, cancellation);
            (count, bytes) = (count + objects.Count, bytes + objects.Sum(entry => entry.Bytes));
        }

        await DeleteAsync("", cancellation);
        return (count, bytes);
    }

    /// <summary>The error for one of its objects.</summary>
    public BadObjectException Bad(string path, string problem) => new(_root + path, problem);

    private async Task<T> ReadAsync<T>(string path, Func<byte[], T> parse, CancellationToken cancellation)
    {
        var bytes = await store.GetAsync(_root + path, cancellation) ?? throw Bad(path, "is missing");
        try
        {
            return parse(ObjectSeal.Open(_root + path, bytes, keys()));
        }
        catch (Exception e) when (e is FormatException or InvalidProtocolBufferException)
        {
            throw Bad(path, $"cannot be decoded: {e.Message}");
        }
    }
}
