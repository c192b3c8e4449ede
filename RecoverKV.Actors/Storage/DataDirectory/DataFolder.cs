using System.Diagnostics;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.Scan;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// A node's data directory: <c>identity</c>, <c>journal.db</c>, <c>journal.count</c> (<see cref="JournalCount"/>), the
/// checkpoint <c>store.db</c> if there is one, and the <c>lock</c> that restricts it to one process. A journal without
/// an identity is never trusted, because it may be another replica's. Neither is an identity without a journal, because
/// that replica has lost its promises and entries (R11).
/// </summary>
/// <remarks>
/// Creation writes the journal first and the identity last. <see cref="Open"/> completes an interrupted creation or
/// <see cref="Retirement"/>. Not thread-safe.
/// </remarks>
internal sealed class DataFolder : IDisposable
{
    private const string HealFromName = "heal-from";

    private DirectoryLock _lock;
    private readonly NodeId _node;
    private readonly DirectoryCheck _check;
    private readonly Retirement _retirement;
    private readonly Lock _using = new();
    private bool _isClosed;
    private Guid _cluster;
    private volatile bool _hasSmallLimits;

    private DataFolder(string path, NodeId node, DirectoryLock taken)
    {
        SilentSince = Stopwatch.GetElapsedTime(0);
        Path = path;
        _node = node;
        _lock = taken;
        (_check, _retirement) = (new DirectoryCheck(path, node), new Retirement(path));
        Checkpoints = new OpenCheckpoints(Store, TimeProvider.System);
    }

    /// <summary>The full path of the data directory.</summary>
    public string Path { get; }

    /// <summary>Full path of the journal.</summary>
    public string Journal => In(JournalFile.Name);

    /// <summary>Full path of the checkpoint; there may be none.</summary>
    public string Store => In(CheckpointFile.Name);

    /// <summary>The checkpoints that are being read.</summary>
    public OpenCheckpoints Checkpoints { get; }

    /// <summary>The replica that owns the directory.</summary>
    public MemberId Member { get; private set; }

    /// <summary>
    /// R12: the cluster that the replica belongs to; empty before its first view. On disk when the setter returns.
    /// </summary>
    public Guid Cluster
    {
        get => _cluster;
        set
        {
            lock (_using)
            {
                DurableFiles.Write(IdentityFile, new Identity(Member, value, HasSmallLimits).Text);
                _cluster = value;
            }
        }
    }

    /// <summary>Whether the cluster keeps the default key and value limits of 0.1.1. Thread-safe.</summary>
    internal bool HasSmallLimits => _hasSmallLimits;

    /// <summary>R12: why the replica has given way to another cluster in an earlier run; null if it has not.</summary>
    internal string? Superseded { get; private set; }

    /// <summary>What was quarantined at this start, and why; null if nothing was.</summary>
    public string? Notice { get; private set; }

    /// <summary>Whether this start created the replica, which therefore has no entries or promises.</summary>
    public bool IsNew { get; private set; }

    /// <summary>The name of the replica in the journal.</summary>
    public string PersistenceId => Identity.PersistenceIdOf(Member);

    /// <summary>
    /// R11: the number of a fact known to have been durable, or 0. A journal that ends before it has lost its tail.
    /// </summary>
    public long DurableFacts { get; private set; }

    /// <summary>
    /// R1: the monotonic time since which no earlier run of the replica has sent a message. Initially this is when the
    /// directory was opened, because its lock excludes other processes.
    /// </summary>
    internal TimeSpan SilentSince { get; set; }

    /// <summary>R10: whether the replica is restarting from a state that it has just received.</summary>
    internal bool HasPeerState { get; set; }

    /// <summary>R13: the latest work on the history files. Only the replica's actor sets it.</summary>
    internal Task HistoryWork { get; set; } = Task.CompletedTask;

    /// <summary>R11: whether this replica replaces one that lost its data, so a cluster already existed.</summary>
    public bool IsSuccessor => _retirement.HasHappened;

    /// <summary>
    /// For tests: the peers from which this node may fill gaps; null for all. The restriction survives restarts until
    /// it is lifted.
    /// </summary>
    public NodeId[]? HealFrom
    {
        get => File.Exists(HealFromFile) ? [.. File.ReadAllLines(HealFromFile).Select(n => new NodeId(n))] : null;
        set
        {
            if (value is null) File.Delete(HealFromFile);
            else DurableFiles.Write(HealFromFile, string.Join('\n', value));
        }
    }

    /// <summary>Lifts the <see cref="HealFrom"/> restriction in a data directory that no node has open.</summary>
    public static void LiftHealFrom(string folder) => File.Delete(System.IO.Path.Combine(folder, HealFromName));

    // Builds without journal.count created this file before they wrote the first fact.
    private string UsedFile => In("used");

    private string CountFile => In(JournalCount.Name);

    private string HealFromFile => In(HealFromName);

    private string IdentityFile => In(Identity.FileName);

    private Identity Owner => new(Member, _cluster, HasSmallLimits);

    /// <summary>Opens or creates a node's data directory.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="node">The node.</param>
    /// <param name="setDamagedAside">R11: whether to quarantine damaged files and start over.</param>
    /// <exception cref="NodeFailedException">The directory is in use, damaged, unwritable or another
    /// node's.</exception>
    public static DataFolder Open(string path, NodeId node, bool setDamagedAside = false)
    {
        path = System.IO.Path.GetFullPath(path);
        try
        {
            new DirectoryCheck(path, node).RefuseWrongPlace();
            DurableFiles.CreateDirectory(path);
            DiskQuota.GiveBack(path);
            var taken = DirectoryLock.Take(path);
            try
            {
                var folder = new DataFolder(path, node, taken);
                CheckpointName.Recover(folder.Store);
                folder._retirement.Finish();
                try
                {
                    folder.OpenOrCreate();
                }
                catch (DamagedDataException damage) when (setDamagedAside)
                {
                    folder.Notice = folder.Quarantine(damage);
                    if (folder.Notice is null) throw;
                }

                folder.Superseded = SupersededFile.Read(folder);
                return folder;
            }
            catch
            {
                JournalFile.Close(System.IO.Path.Combine(path, JournalFile.Name));
                taken.Dispose();
                throw;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SqliteException)
        {
            var message = $"Cannot use the data directory {path}: {e.OneLine()}";
            throw DurableFiles.IsFull(e) || JournalFile.IsPassing(e)
                ? new StorageUnavailableException(message, e)
                : new NodeFailedException(message, e);
        }
    }

    /// <summary>
    /// R11: moves the files into <c>retired-N</c> and starts over under a new incarnation. Only the newest few retired
    /// directories are kept, because the peers have all committed data. The journal must not be in use.
    /// </summary>
    public void Retire() => RetireFor(_cluster);

    /// <summary>The same, for a new incarnation that belongs to this cluster.</summary>
    internal void RetireFor(Guid cluster)
    {
        DurableFiles.CreateDirectory(Path);
        // A concurrent check for deleted files could otherwise hold the file lock briefly.
        lock (_using) _lock = _lock.Renew();
        _retirement.Retire(Owner);
        _cluster = cluster;
        Create();
    }

    /// <summary>
    /// R11: quarantines the files in <c>damaged-DATE</c> and starts over under a new incarnation. Quarantined files are
    /// never deleted, because the peers may lack some of their data. The journal must not be in use.
    /// </summary>
    /// <returns>A notice for the operator; null if there are already too many quarantined directories.</returns>
    internal string? Quarantine(DamagedDataException damage)
    {
        if (_retirement.Quarantine(Owner) is not { } aside) return null;
        Create();
        return $"{damage.Damage}. The contents of {Path} were quarantined in {aside}, and the node is starting over "
            + "from its peers";
    }

    /// <summary>
    /// R11: names a required file that was deleted since opening, or the directory if it was replaced; otherwise null.
    /// Writes to a deleted file still succeed, but are lost at the next start.
    /// </summary>
    /// <exception cref="IOException">The check failed.</exception>
    /// <exception cref="UnauthorizedAccessException">Access was denied.</exception>
    internal string? Deleted() =>
        IsDeleted(Journal) ? Journal
        : IsDeleted(IdentityFile) ? IdentityFile
        : !_lock.IsInPlace ? Path
        : null;

    /// <summary>Whether the file is missing. Unlike <c>File.Exists</c>, this does not hide access errors.</summary>
    /// <exception cref="IOException">The check failed.</exception>
    /// <exception cref="UnauthorizedAccessException">Access was denied.</exception>
    internal static bool IsDeleted(string file)
    {
        try
        {
            File.GetAttributes(file);
            return false;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return true;
        }
    }

    /// <summary>Records on disk that this new directory joins a cluster with the small limits.</summary>
    internal void KeepSmallLimits()
    {
        lock (_using)
        {
            DurableFiles.Write(IdentityFile, new Identity(Member, _cluster, HasSmallLimits: true).Text);
            _hasSmallLimits = true;
        }
    }

    /// <summary>Rewrites the identity file if it is damaged, and then returns its path. Call it in
    /// <see cref="Use"/>.</summary>
    internal string? RepairIdentity()
    {
        RawFile.Uncache(IdentityFile);
        if (Identity.Parse(File.ReadAllText(IdentityFile)) == Owner) return null;
        DurableFiles.Write(IdentityFile, Owner.Text);
        return IdentityFile;
    }

    /// <summary>Releases the directory. The journal must not be in use.</summary>
    public void Dispose()
    {
        lock (_using) _isClosed = true;
        Task.WaitAny(HistoryWork);
        JournalFile.Close(Journal);
        Checkpoints.Dispose();
        _lock.Dispose();
    }

    /// <summary>
    /// Runs a function if this node still holds the directory, and keeps holding it meanwhile. Thread-safe.
    /// </summary>
    internal T? Use<T>(Func<T> what)
    {
        lock (_using) return _isClosed ? default : what();
    }

    private void OpenOrCreate()
    {
        if (IsDeleted(IdentityFile))
        {
            _check.RefuseLeftovers();
            if (JournalFile.Files(Journal).Any()) RemoveUnfinished();
            Create();
            return;
        }

        Become(_check.ReadIdentity() ?? throw WithoutIdentity("is damaged"));
        _check.RequireJournal();
        DurableFacts = JournalCount.Read(CountFile, PersistenceId) ?? (File.Exists(UsedFile) ? 1 : 0);
        JournalFile.Check(Journal, PersistenceId);
        // The previous run may have crashed before it synced the directory, and SQLite ignores a failed directory sync.
        DurableFiles.FlushDirectory(Path);
    }

    private void Become(Identity identity) => (Member, _cluster, _hasSmallLimits) = identity;

    /// <summary>
    /// R11: a lost identity counts as damage, and allows quarantine, only if the journal names this node.
    /// </summary>
    private NodeFailedException WithoutIdentity(string how)
    {
        var (damage, help) = ($"{IdentityFile} {how}", JournalFile.HowToStartOver(Journal));
        if (LostIdentity.Find(Journal, Store) is not { } found)
            return new NodeFailedException(
                $"{damage}, so it is unknown which node the data directory belongs to. {help}");
        Become(_check.RequireOwn(found));
        return new DamagedDataException(damage, help, null);
    }

    /// <summary>
    /// Deletes the journal that a crash in <see cref="Create"/> left without an identity. Throws unless the journal is
    /// empty and there is no checkpoint.
    /// </summary>
    private void RemoveUnfinished()
    {
        if (File.Exists(Store) || !HasEmptyJournal()) throw WithoutIdentity("is missing");
        JournalFile.Delete(Journal);
    }

    private bool HasEmptyJournal()
    {
        try
        {
            return File.Exists(Journal) && JournalFile.IsEmpty(Journal);
        }
        catch (DamagedDataException)
        {
            return false;
        }
    }

    private void Create()
    {
        Member = new MemberId(_node, Guid.NewGuid());
        IsNew = true;
        DurableFacts = 0;
        // A replica that starts over keeps its cluster id, so it cannot form a new cluster with other empty ones (R12).
        if (_cluster == Guid.Empty) _cluster = _retirement.LastCluster();
        File.Delete(UsedFile);
        JournalFile.Create(Journal);
        JournalCount.Create(CountFile, PersistenceId);
        // A directory without a view learns from its peers whether the cluster has the small limits.
        _hasSmallLimits = false;
        DurableFiles.Write(IdentityFile, new Identity(Member, _cluster).Text);
    }

    private string In(string name) => System.IO.Path.Combine(Path, name);
}
