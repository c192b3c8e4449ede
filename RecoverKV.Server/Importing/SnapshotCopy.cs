using System.Buffers;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Snapshots;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Server.Importing;

/// <summary>Converts etcd's database into a backup. As in <see cref="EtcdCopy"/>, a key's mod revision becomes its uid.
/// Use it once.</summary>
internal sealed class SnapshotCopy
{
    private const int PartBytes = 1024 * 1024;

    private readonly BoltReader _database;
    private readonly StepReport _report;
    private readonly SnapshotIndex _index;
    private readonly ImportedLeases _leases;
    private readonly ImportedUsers _users = new();
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly bool _isCorrupt;
    private int _largestValue, _withoutLease;

    /// <exception cref="FormatException">The database is damaged.</exception>
    public SnapshotCopy(BoltReader database, StepReport report)
    {
        (_database, _report, _index) = (database, report, new SnapshotIndex(database, report));
        _leases = new ImportedLeases(_index.Revision);
        foreach (var (key, value, _) in database.Items(EtcdLayout.Leases))
        {
            var lease = Api.StoredLease.Parser.ParseFrom(value.Span);
            if (lease.Id == 0 || !key.Span.SequenceEqual(EtcdLayout.Number(lease.Id)))
                throw new FormatException($"the lease {lease.Id} is invalid");
            _leases.Add(lease.Id, Math.Max(1, lease.Seconds));
        }

        _users.Read(database);
        _isCorrupt = database.Items(EtcdLayout.Alarms).Any(
            alarm => Api.StoredAlarm.Parser.ParseFrom(alarm.Key.Span).Kind == Api.StoredAlarm.Types.Kind.Corrupt);
    }

    private int FrameSize => SizeLimits.FrameFor(_largestValue)
        ?? throw new BadBackupException($"a value has {_largestValue} bytes, which no setting allows");

    /// <summary>Makes a backup of a file in etcd's format, and returns the warnings and notes for the user.</summary>
    /// <exception cref="BadBackupException">The file is damaged, or has a key that no cluster can hold.</exception>
    public static List<string> Convert(string path, string backup, StepReport report) =>
        SnapshotFile.Read<List<string>>(path, report, snapshot =>
        {
            if (snapshot.TryExtractBackup(backup)) return [];
            var copy = new SnapshotCopy(snapshot.Database, report);
            copy.Write(backup);
            var warnings = copy.Warnings(snapshot.HasHash).Select(text => $"warning: {text}");
            string[] loss = copy._index.Current.Count == 0 ? [ImportRun.NoKeysWarning] : [];
            return [.. warnings, copy._users.AuthenticationNote, ImportRun.CompactionNote, .. loss];
        });

    /// <summary>The contents of the backup.</summary>
    public IEnumerable<StatePart> Parts()
    {
        var (keys, places) = (_index.Current.Keys.ToArray(), _index.Current.Values.ToArray());
        Array.Sort(keys, places);
        for (var next = 0; next < keys.Length;)
        {
            _report("converting the keys", (double)next / keys.Length);
            var part = new StatePart();
            for (var bytes = 0; bytes < PartBytes && next < keys.Length; bytes += places[next++].Length)
            {
                if (EtcdCopy.Objection(keys[next]) is { } objection) throw new BadBackupException(objection);
                part.Keys.Add(Read(places[next], isCurrent: true));
            }

            yield return part;
        }

        var history = new History();
        foreach (var (revision, key, before) in _index.History)
            history.Add(revision, key.Bytes.Span, 0, before == default ? null : Read(before, isCurrent: false));
        yield return new StatePart
        {
            History = history.RowsAfter(0),
            Leases = [.. _leases.All.Values.OrderBy(lease => lease.Id)],
            Access = [.. _users.State.Records.Values],
        };
    }

    private void Write(string path)
    {
        var (at, digest) = (new Uid(_index.Revision), 0UL);
        using var file = CheckpointBuilder.Create(path);
        foreach (var part in Parts())
        {
            digest += part.ComputeDigest();
            file.Add(part);
            file.WriteBack(DiskPace.Hurried);
        }

        var totals = new StateTotals(
            _index.Revision, _index.Current.Count, digest, 0, 0, _index.Compacted, _leases.All.Count,
            LastChange: _index.History.Count, Access: _users.State.Records.Count);
        // A cluster of etcd has members. An export has none, and restoring it is no move.
        var cluster = _database.HasEmpty(EtcdLayout.Members) ? BackupInfo.Exported : Guid.Empty;
        Backup.Finish(file, new BackupInfo(cluster, at, totals, FrameSize));
    }

    private KeyRecord Read(VersionPlace place, bool isCurrent)
    {
        var bytes = _buffer.GetSpan(place.Length)[..place.Length];
        _database.Read(place.Offset, bytes);
        var item = Api.KeyValue.Parser.ParseFrom(bytes);
        var lease = isCurrent || item.Lease < 0 ? _leases.IdOf(item.Lease) : item.Lease;
        if (isCurrent && lease == 0 && item.Lease != 0) _withoutLease++;
        _largestValue = Math.Max(_largestValue, item.Value.Length);
        return new KeyRecord(
            item.Key.Memory, item.Value.Memory,
            new RecordFields(item.ModRevision, item.CreateRevision, item.ModRevision, item.Version, lease));
    }

    private IEnumerable<string> Warnings(bool hasHash)
    {
        if (!hasHash)
            yield return "this is a member's db file, which has no checksum; unless etcd was stopped gracefully, it "
                + "lacks the writes that are only in etcd's WAL";
        if (_database.HasInvalidMeta)
            yield return "one of the file's two meta pages is invalid, so the data may lack etcd's last transaction";
        if (_isCorrupt) yield return "etcd had raised its CORRUPT alarm, so its members may have had different data";
        if (_index.HasLostHistory)
            yield return $"only the newest {ByteSize.Down(SnapshotIndex.MaxHistoryBytes)} of the key history are "
                + $"copied; revisions below {_index.Compacted} are compacted";
        if (_withoutLease > 0) yield return $"{_withoutLease} keys name a lease that etcd lacks, and never expire";
        if (_largestValue > SizeLimits.Default.Value)
            yield return $"a value has {_largestValue} bytes; give the nodes a recoverkv.limits.value of at least "
                + $"that, and recoverkv.frame-size = {ByteSize.Down(FrameSize)}";
        foreach (var warning in _users.Warnings.Concat(_leases.Warnings())) yield return warning;
    }
}
