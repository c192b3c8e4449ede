using System.Runtime.InteropServices;
using System.Text;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Snapshots;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Server.Importing;

/// <summary>Where a version of a key is in etcd's database. The default stands for an absent key.</summary>
internal readonly record struct VersionPlace(long Offset, int Length);

/// <summary>Replays the changes in etcd's database, and finds the current versions and the newest key history. It keeps
/// no value in memory.</summary>
internal sealed class SnapshotIndex
{
    /// <summary>A node loads the whole history before it can compact it, and etcd's may have gigabytes.</summary>
    public const long MaxHistoryBytes = 16 * 1024 * 1024;

    private const int BytesPerChange = 40;

    private long _historyBytes;

    /// <exception cref="FormatException">The database is damaged.</exception>
    /// <exception cref="BadBackupException">It is of a later version of etcd.</exception>
    public SnapshotIndex(BoltReader database, StepReport report)
    {
        foreach (var (key, value, _) in database.Items(EtcdLayout.Meta)) ReadMeta(key.Span, value.Span);
        var (compacted, count) = (Compacted, 0);
        foreach (var item in database.Items(EtcdLayout.Keys))
        {
            if (count++ % 64 == 0) report("reading the revisions", database.Progress);
            Replay(item);
        }

        // If the last revision alone is too large, an empty one follows, so that no watch gets a part of it.
        (Revision, HasLostHistory) = (Math.Max(Revision, Compacted), Compacted > compacted);
    }

    public long Revision { get; private set; } = 1;

    /// <summary>The first revision of the history.</summary>
    public long Compacted { get; private set; }

    /// <summary>Whether etcd's own history begins earlier.</summary>
    public bool HasLostHistory { get; }

    public Dictionary<Key, VersionPlace> Current { get; } = [];

    /// <summary>The changes from <see cref="Compacted"/> on, with what each has replaced.</summary>
    public Queue<(long Revision, Key Key, VersionPlace Before)> History { get; } = new();

    private static (long Revision, bool IsDeletion) ReadRevision(ReadOnlySpan<byte> bytes) =>
        EtcdLayout.ReadRevision(bytes) is { Revision: < MessageValidator.UidsAhead / 2 } read
            ? read
            : throw new FormatException($"it has a revision above {MessageValidator.UidsAhead / 2}");

    private void ReadMeta(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        // A compaction that is only scheduled may have deleted some versions already.
        if (key.SequenceEqual(EtcdLayout.CompactionFinished) || key.SequenceEqual(EtcdLayout.CompactionScheduled))
            Compacted = Math.Max(Compacted, ReadRevision(value).Revision);
        else if (key.SequenceEqual(EtcdLayout.StorageVersion)
            && Encoding.ASCII.GetString(value).Split('.') is not ["3", "5" or "6" or "7", ..])
            throw new BadBackupException(
                $"the snapshot has etcd's storage version {Printable.Quote(value)}, and RecoverKV reads up to 3.7; "
                + "run etcd on it, and use `recoverkv import`");
    }

    private void Replay(BoltItem item)
    {
        (Revision, var isDeletion) = ReadRevision(item.Key.Span);
        // This is how etcd's restore bumps the revision.
        if (item.Value.IsEmpty) return;
        var stored = Api.KeyValue.Parser.ParseFrom(item.Value.Span);
        if (stored.Key.IsEmpty || !isDeletion && (stored.ModRevision != Revision || stored.Version < 1
            || stored.CreateRevision < 1 || stored.CreateRevision > Revision))
            throw new FormatException($"a change of revision {Revision} is invalid");

        var key = new Key(stored.Key.Memory);
        ref var current = ref CollectionsMarshal.GetValueRefOrAddDefault(Current, key, out _);
        (var before, current) = (current, new VersionPlace(item.Offset, item.Value.Length));
        if (isDeletion) Current.Remove(key);
        if (EtcdCopy.Objection(key) is null) Remember(key, before);
    }

    private void Remember(Key key, VersionPlace before)
    {
        History.Enqueue((Revision, key, before));
        _historyBytes += BytesPerChange + key.Length + before.Length;
        while (History.TryPeek(out var oldest) && (oldest.Revision < Compacted || _historyBytes > MaxHistoryBytes))
        {
            History.Dequeue();
            _historyBytes -= BytesPerChange + oldest.Key.Length + oldest.Before.Length;
            Compacted = Math.Max(Compacted, oldest.Revision + 1);
        }
    }
}
