using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Server.Importing;

/// <summary>Writes etcd's keys at one revision, its leases and its users as a backup. A key keeps its revisions and
/// its version, and its mod revision becomes its uid.</summary>
/// <param name="source">etcd.</param>
/// <param name="revision">The revision to copy.</param>
/// <param name="options">The limits of the new cluster.</param>
/// <param name="access">The users and roles.</param>
internal sealed class EtcdCopy(EtcdSource source, long revision, ProtocolOptions options, AccessState access)
{
    /// <summary>The leases.</summary>
    public ImportedLeases Leases { get; } = new(revision);

    /// <summary>The number of keys that are written so far.</summary>
    public long Keys { get; private set; }

    /// <summary>Creates the backup.</summary>
    /// <exception cref="ImportException">etcd cannot be read, or has a key that the cluster cannot hold.</exception>
    public async Task<BackupInfo> WriteAsync(string path, CancellationToken cancellation)
    {
        var (at, digest) = (new Uid(revision), 0UL);
        using var file = CheckpointBuilder.Create(path);
        await Leases.AddAsync(source, await source.LeaseIdsAsync(cancellation), cancellation);
        await foreach (var page in source.PagesAsync(revision, cancellation))
        {
            await Leases.AddAsync(source, page.Select(item => item.Lease), cancellation);
            var part = new StatePart();
            part.Keys.AddRange(page.Select(Record));
            foreach (var record in part.Keys) digest += KeySpace.DigestOf(record);
            file.Add(part);
            file.WriteBack(DiskPace.Steady);
            Keys += page.Count;
        }

        file.Add(new StatePart { Leases = [.. Leases.All.Values.OrderBy(lease => lease.Id)] });
        file.Add(new StatePart { Access = [.. access.Records.Values] });
        foreach (var lease in Leases.All.Values) digest += LeaseTable.DigestOf(lease);
        var totals = new StateTotals(
            revision, Keys, digest + access.Digest, 0, 0, Compacted: revision, Leases: Leases.All.Count,
            Access: access.Records.Count);
        return Backup.Finish(file, new BackupInfo(Guid.Empty, at, totals, options.FrameSize));
    }

    /// <summary>Why no cluster can hold a key; null if one can.</summary>
    public static string? Objection(Client.Key key) => ReservedKeys.Holds(key)
        ? $"the key {Printable.Quote(key.Bytes.Span)} has a prefix that RecoverKV reserves; rename or delete it"
        : key.Length <= SizeLimits.Default.Key ? null
        : $"the key {Printable.Quote(key.Bytes.Span)} has {key.Length} bytes, and no setting allows more than "
            + $"{SizeLimits.Default.Key}; rename or delete it";

    private static ImportException TooLarge(KeyValue item, string part, int length, int limit) => new(
        $"the {(part == "key" ? "key" : "value of")} {Printable.Quote(item.Key.Span)} has {length} bytes, and the "
        + $"limit is {limit}; raise it with --set recoverkv.limits.{part}=SIZE, here and on the new nodes");

    private KeyRecord Record(KeyValue item)
    {
        if (Objection(new Client.Key(item.Key.Memory)) is { } objection) throw new ImportException(objection);
        if (item.Key.Length > options.MaxKeyBytes) throw TooLarge(item, "key", item.Key.Length, options.MaxKeyBytes);
        if (item.Value.Length > options.MaxValueBytes)
            throw TooLarge(item, "value", item.Value.Length, options.MaxValueBytes);
        return new KeyRecord(
            item.Key.Memory, item.Value.Memory,
            new RecordFields(
                item.ModRevision, item.CreateRevision, item.ModRevision, item.Version, Leases.IdOf(item.Lease)));
    }
}
