using System.Buffers.Binary;
using Akka.Persistence;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>The metadata of a backup.</summary>
/// <param name="Cluster">R12: the id of the source cluster.</param>
/// <param name="At">The uid of the state.</param>
/// <param name="Totals">Revision, keys, sessions, digest.</param>
/// <param name="FrameSize">The source cluster's largest message, in bytes. Restored nodes must allow it.</param>
/// <param name="Roster">Its members, observers and limits; null if they were those of its configuration.</param>
internal sealed record BackupInfo(Guid Cluster, Uid At, StateTotals Totals, int FrameSize, Roster? Roster = null)
{
    /// <summary>Stands for the cluster of a file from <c>export</c>, which does not record one.</summary>
    public static Guid Exported => Guid.AllBitsSet;

    /// <summary>Whether it was converted from the data of etcd.</summary>
    public bool IsFromEtcd => Cluster == Guid.Empty;

    /// <summary>No client resumes its session in a restored cluster, and cached responses may have compacted values.
    /// </summary>
    public BackupInfo WithoutSessions => this with { Totals = Totals with { Sessions = 0, SessionBytes = 0 } };

    /// <summary>
    /// The same keys with the revision raised by <paramref name="bump"/>, and all earlier revisions compacted. The uid
    /// is raised too: uids identify versions in conditional writes and are the ids of client leases, so they must not
    /// repeat either.
    /// </summary>
    /// <exception cref="BadBackupException">The uid would be too high.</exception>
    public BackupInfo Bumped(long bump)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bump);
        if (bump == 0) return this;
        // A node that starts with an empty disk refuses uids above UidsAhead. Half of that is left for future writes.
        var limit = Math.Max(0, MessageValidator.UidsAhead / 2 - At.Value);
        if (bump > limit)
            throw new BadBackupException(
                $"the revision cannot be bumped by {bump}; check --bump-revision and this machine's clock. The data is "
                + $"at uid {At}, which allows at most {limit}");
        var revision = Totals.Revision + bump;
        return this with
        {
            At = At + bump,
            Totals = Totals with { Revision = revision, Compacted = revision, FirstChange = Totals.LastChange + 1 },
        };
    }
}

/// <summary>The file is not a backup, or is incomplete. The message is one line.</summary>
internal sealed class BadBackupException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// R10: a backup is a <see cref="CheckpointFile"/> that belongs to no replica. Restoring it creates a cluster with a
/// new id. All nodes have accepted its first view, and its log is truncated up to the backup's uid.
/// </summary>
internal static class Backup
{
    private const string Replica = "sealed backup";

    /// <summary>Marks backups from builds that wrote no seal.</summary>
    internal const string Unsealed = "backup";

    /// <summary>The name of the temporary directory in which a restore builds a data directory.</summary>
    internal const string Unfinished = "restoring";

    // Entries of the restored cluster begin in a view of their own.
    private static readonly Epoch First = new(1);

    /// <summary>The metadata in the file of a backup.</summary>
    public static CheckpointHead HeadOf(BackupInfo info) => new(Replica, info.Cluster, info.Totals, LogBase.None with
    {
        Applied = info.At,
        Committed = info.At,
        View = View.None with { FrameSize = info.FrameSize, Roster = info.Roster },
    });

    /// <summary>Completes a backup after all of its parts have been added, and makes it durable.</summary>
    /// <exception cref="BadBackupException">The parts do not match the expected totals.</exception>
    public static BackupInfo Finish(CheckpointBuilder file, BackupInfo info)
    {
        if (info.Totals.Differs(file.EndRecords()) is { } wrong)
            throw new BadBackupException($"the received data does not match what the node announced ({wrong})");
        file.Finish(HeadOf(info));
        file.Sync(DiskPace.Hurried);
        return info;
    }

    /// <summary>Writes a state that is in memory to a new backup file, without its sessions.</summary>
    /// <exception cref="BadBackupException">The file does not match the expected totals.</exception>
    public static void Write(
        string path, KeyValueState state, BackupInfo info, CancellationToken cancellation = default)
    {
        const int partRecords = 8192, partBytes = 1024 * 1024;
        var capture = state.Capture();
        using var file = CheckpointBuilder.Create(path);
        while (capture.Next(partRecords, partBytes) is { } part)
        {
            cancellation.ThrowIfCancellationRequested();
            if (part.Sessions.Count == 0) file.AddCaptured(part);
            file.WriteBack(DiskPace.Hurried);
        }

        Finish(file, info.WithoutSessions);
    }

    /// <summary>Opens a verified backup. One of an earlier format is first converted into a temporary file.</summary>
    public static PartFile OpenAsCurrent(string path, BackupInfo info, string temporary)
    {
        if (PartFile.OpenIfCurrent(path) is { } current) return current;
        using (var source = CheckpointFile.Open(path))
        using (var copy = CheckpointBuilder.Create(temporary))
        {
            var totals = default(RestoreEdit).Copy(source, info, copy, DiskPace.Deferred);
            copy.Finish(HeadOf(info with { Totals = totals }));
        }

        return (PartFile)CheckpointFile.Open(temporary);
    }

    /// <summary>Reads and verifies a whole backup.</summary>
    /// <exception cref="BadBackupException">The file is damaged, incomplete, too new, or not a backup.</exception>
    public static BackupInfo Verify(string path, KeyAction? eachKey = null)
    {
        if (!File.Exists(path))
            throw new BadBackupException(
                Directory.Exists(path) ? $"{path} is a directory, not a backup file" : $"{path}: no such file");
        try
        {
            var start = EtcdDatabase.StartOf(path);
            if (EtcdDatabase.Begins(start))
                throw new BadBackupException(
                    $"{path} is a snapshot of etcd, not a RecoverKV backup; use `recoverkv restore` or "
                    + "`recoverkv space restore`");
            if (IsOtherDatabase(start)) throw new BadBackupException($"{path} is not a RecoverKV backup");
            using var file = CheckpointFile.TryOpen(path)
                ?? throw new BadBackupException($"{path} is incomplete: the backup did not finish");
            var head = file.Head;
            if (head.Replica is not (Replica or Unsealed))
                throw new BadBackupException(
                    $"{path} is the checkpoint of {head.Replica}, not a backup; create one with `recoverkv backup`");
            if (head.Totals.Differs(file.Sum(eachKey)) is { } wrong)
                throw new BadBackupException($"{path} is damaged: its contents do not match its header ({wrong})");
            file.CheckSeal();
            var view = head.Base.View;
            return new BackupInfo(head.Cluster, head.Base.Applied, head.Totals, view.FrameSize, view.Roster);
        }
        catch (Exception e) when (e is SqliteException or FormatException or InvalidCastException
            or IOException or UnauthorizedAccessException)
        {
            throw new BadBackupException(
                e is UnknownFormatException
                    ? $"{path} was written by an incompatible version of RecoverKV: {e.Message}"
                    : $"{path} is damaged or is not a backup: {e.OneLine()}",
                e);
        }
    }

    /// <summary>
    /// Restores a backup into one data directory for each node of a new cluster. The directories appear only when all
    /// are complete.
    /// </summary>
    /// <param name="path">The backup.</param>
    /// <param name="directory">The parent of the data directories, which are named after the nodes.</param>
    /// <param name="nodes">The <see cref="RestoredNodes">nodes</see>, in the order that ranks them.</param>
    /// <param name="edit">What changes in the data.</param>
    /// <param name="check">Gets the path of each node's checkpoint before any directory appears, and may throw.</param>
    /// <returns>The backup, and the id of the new cluster.</returns>
    /// <exception cref="BadBackupException">The backup is unusable, or a target directory has data.</exception>
    public static (BackupInfo Backup, Guid Cluster) Restore(
        string path, string directory, IReadOnlyList<string> nodes, RestoreEdit edit = default,
        Action<string>? check = null) =>
        Restore(path, Verify(path), directory, nodes, edit, check);

    /// <summary>Restores a backup that has just been written or verified, without verifying it again. Unless it
    /// <paramref name="hurries"/>, it syncs in small steps, which leaves the disk to a running node.</summary>
    public static (BackupInfo Backup, Guid Cluster) Restore(
        string path, BackupInfo backup, string directory, IReadOnlyList<string> nodes, RestoreEdit edit,
        Action<string>? check = null, bool hurries = false)
    {
        var view = FirstView(edit.StartOf(backup), nodes);
        CheckTargets(directory, nodes);
        var made = new List<(string From, string To)>();
        var first = DurableFiles.FirstMissing(directory);
        try
        {
            foreach (var member in view.Members)
            {
                var target = Path.Combine(directory, member.Node.Name);
                var temporary = NewStaging(target);
                made.Add((temporary, target));
                Restore(path, backup, edit, temporary, member, view, hurries);
                check?.Invoke(Path.Combine(temporary, CheckpointFile.Name));
            }

            // A node may have been started there meanwhile.
            CheckTargets(directory, nodes);
            foreach (var (from, to) in made) PutInPlace(from, to);
            DurableFiles.FlushDirectory(directory);
            return (backup, view.Cluster);
        }
        catch
        {
            foreach (var (from, _) in made.Where(m => Directory.Exists(m.From)))
                Directory.Delete(from, recursive: true);
            DurableFiles.DeleteEmpty(directory, first);
            throw;
        }
    }

    /// <summary>Writes the replicas of a new cluster to directories that the caller puts in place, and returns the
    /// cluster's id. <paramref name="directoryOf"/> gets the id of a node.</summary>
    public static Guid WriteReplicas(
        string path, BackupInfo backup, RestoreEdit edit, IReadOnlyList<string> nodes, Func<string, string> directoryOf)
    {
        var view = FirstView(edit.StartOf(backup), nodes);
        foreach (var member in view.Members) Restore(path, backup, edit, directoryOf(member.Node.Name), member, view);
        return view.Cluster;
    }

    private static bool IsOtherDatabase(byte[] start)
    {
        const int applicationIdAt = 68;
        return EtcdDatabase.BeginsAsSqlite(start) && start.Length >= applicationIdAt + sizeof(int)
            && BinaryPrimitives.ReadInt32BigEndian(start.AsSpan(applicationIdAt)) != CheckpointFile.ApplicationId;
    }

    private static View FirstView(BackupInfo info, IReadOnlyList<string> nodes)
    {
        MemberId[] members = [.. nodes.Select(n => new MemberId(new NodeId(RestoredNodes.NameOf(n)), Guid.NewGuid()))];
        return new View
        {
            Epoch = First,
            Sequencer = members[0].Node,
            Members = members,
            InSync = [.. members.Select(m => m.Node)],
            FirstUid = info.At.Next,
            History = [new Tenure(First, info.At.Next)],
            TrimmedAt = First,
            Cluster = Guid.NewGuid(),
            Lease = TimeSpan.FromSeconds(1),
            FrameSize = info.FrameSize,
            Roster = RestoredNodes.RosterOf(nodes, info.Roster),
        };
    }

    /// <summary>The path at which to build a data directory. What an earlier attempt left there is deleted.</summary>
    public static string NewStaging(string target)
    {
        var staging = Directory.Exists(target) ? Path.Combine(target, Unfinished) : $"{target}.{Unfinished}";
        if (Directory.Exists(staging)) Directory.Delete(staging, recursive: true);
        // The mode also masks what a default ACL of the target grants its owner.
        if (FileOwner.OtherThanRoot(target) is not null) PrivateFile.CreateDirectory(staging);
        return staging;
    }

    /// <summary>An existing directory is kept, because it may be a mount point or a link to one, and its owner gets the
    /// files. The identity is moved last, because it marks the directory as complete.</summary>
    public static void PutInPlace(string from, string to)
    {
        if (!Directory.Exists(to))
        {
            Directory.Move(from, to);
            return;
        }

        if (FileOwner.OtherThanRoot(to) is { } owner) owner.GiveContents(from, MoveContents);
        else MoveContents(from);
        Directory.Delete(from);
        DurableFiles.FlushDirectory(to);

        void MoveContents(string source)
        {
            foreach (var child in Directory.GetDirectories(source))
                Directory.Move(child, Path.Combine(to, Path.GetFileName(child)));
            foreach (var file in Directory.GetFiles(source).OrderBy(f => Path.GetFileName(f) == Identity.FileName))
                File.Move(file, Path.Combine(to, Path.GetFileName(file)), overwrite: false);
        }
    }

    /// <summary>Checks that the data directories of a new cluster can be created.</summary>
    /// <exception cref="BadBackupException">One of them has data.</exception>
    public static void CheckTargets(string directory, IReadOnlyList<string> nodes)
    {
        foreach (var node in nodes)
        {
            var target = Path.Combine(directory, RestoredNodes.NameOf(node));
            if (!Directory.Exists(target) && new FileInfo(target).LinkTarget is { } other)
                throw new BadBackupException($"{target} is a symbolic link to {other}, which is not a directory");
            if (File.Exists(target) || DirectoryContents.Of(target).Any(entry => entry.Name != Unfinished))
                throw new BadBackupException(
                    $"{target} already contains data; a new cluster needs new or empty data directories");
        }
    }

    private static void Restore(
        string path, BackupInfo backup, RestoreEdit edit, string directory, MemberId member, View view,
        bool hurries = false)
    {
        var info = edit.StartOf(backup);
        DurableFiles.CreateDirectory(directory);
        var (id, store, journal) = (
            Identity.PersistenceIdOf(member), Path.Combine(directory, CheckpointFile.Name),
            Path.Combine(directory, JournalFile.Name));
        // All nodes get the same promise and view, as if they had formed the cluster together.
        var promised = new Promised(First, view.Sequencer);
        Fact[] facts = [promised, new ViewAccepted(view, [], info.At)];
        var from = new LogBase(
            info.At, facts.Length, facts.Length + 1, info.At, [], promised, view, info.At, info.At, info.At, info.At);
        var pace = hurries ? DiskPace.Hurried : DiskPace.Throttled;
        try
        {
            using var source = CheckpointFile.Open(path);
            using var copy = CheckpointBuilder.Create(store);
            copy.Finish(new CheckpointHead(id, view.Cluster, edit.Copy(source, backup, copy, pace), from));
            copy.Sync(pace);
        }
        catch (FormatException e)
        {
            throw new BadBackupException($"{path} is damaged: {e.OneLine()}", e);
        }

        var writer = Guid.NewGuid().ToString();
        JournalFile.Create(journal);
        using (var table = new JournalTable(JournalFile.ConnectForWriting(journal, Durability.Full, "")))
        {
            table.Append([.. facts.Select((fact, i) => new Persistent(fact, i + 1, id, "", false, null, writer))]);
            // Record that this journal cannot be replayed without its checkpoint.
            table.RecordTruncation(id, facts.Length, info.At.Value);
        }

        using (var count = new JournalCount(JournalCount.PathOf(journal))) count.Write(id, facts.Length);
        DurableFiles.Write(Path.Combine(directory, Identity.FileName), new Identity(member, view.Cluster).Text);
    }
}
