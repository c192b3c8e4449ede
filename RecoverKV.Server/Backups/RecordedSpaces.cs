using System.Text.Json;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Control;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>A record of the catalogue cannot be decoded.</summary>
internal sealed class BadCatalogueException(string message) : Exception(message);

/// <summary>The key spaces that a default space's keys record, including deleted and unfinished ones.</summary>
internal sealed class RecordedSpaces
{
    public RecordedSpaces(Guid cluster, IEnumerable<ReadOnlyMemory<byte>> values)
    {
        Cluster = cluster;
        try
        {
            All = [.. values.Select(value => NodeJson.Decode<CatalogueRecord>(value.Span)).OfType<SpaceRecord>()];
        }
        catch (JsonException e)
        {
            throw new BadCatalogueException($"the catalogue of key spaces cannot be read: {e.Message}");
        }
    }

    /// <summary>The cluster id of the default space.</summary>
    public Guid Cluster { get; }

    public List<SpaceRecord> All { get; }

    /// <summary>Those that serve clients, by name.</summary>
    public List<SpaceRecord> Open =>
        [.. All.Where(space => space.Phase == SpacePhase.Open).OrderBy(space => space.Name, StringComparer.Ordinal)];

    public static RecordedSpaces Of(Replay replay)
    {
        var (cluster, keys) = (replay.Info.Cluster, replay.State.Keys.Keys);
        var slots = keys.Within(KeyRange.Prefix(PrefixOf(cluster)), reverse: false);
        return new RecordedSpaces(cluster, slots.Select(slot => keys.Record(slot).Value));
    }

    /// <summary>Reads a backup that has been verified.</summary>
    public static RecordedSpaces Of(string path, BackupInfo backup) => new(backup.Cluster, ValuesIn(path, backup));

    /// <summary>Whether a verified backup has any record, readable or not.</summary>
    public static bool AreIn(string path, BackupInfo backup) => ValuesIn(path, backup).Count > 0;

    /// <summary>The spaces that have had a name: any open one first, and then the latest.</summary>
    public List<SpaceRecord> Named(string name) =>
    [
        .. All.Where(space => space.Name == name)
            .OrderByDescending(space => (space.Phase == SpacePhase.Open, space.Version)),
    ];

    /// <summary>The open space of a name, and those whose place it has taken, directly or not.</summary>
    public List<SpaceRecord> Lineage(string name)
    {
        var found = Open.FindAll(space => space.Name == name);
        while (found is [.., var last] && All.Find(space => space.Id == last.Replaces) is { } earlier
            && !found.Contains(earlier))
            found.Add(earlier);
        return found;
    }

    private static List<ReadOnlyMemory<byte>> ValuesIn(string path, BackupInfo backup)
    {
        var prefix = PrefixOf(backup.Cluster).Bytes;
        using var file = CheckpointFile.Open(path);
        var rows = file.Keys(prefix).TakeWhile(row => row.Key.Span.StartsWith(prefix.Span));
        return [.. rows.Select(row => row.Value)];
    }

    private static Key PrefixOf(Guid cluster) => $"{CatalogueKeys.PrefixOf(cluster)}space/";
}
