using RecoverKV.Actors;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>A node's copy of the catalogue, from which its spaces start and serve while the default space is down. A
/// copy that belongs to another default space is quarantined, and only describes the orphaned replicas.
/// Thread-safe.</summary>
internal sealed class LocalCatalogue(NodeSettings settings, Action<LoggedEvent> log, ICatalogueFiles? files = null)
{
    /// <summary>With more records than this, a change is appended to the file.</summary>
    public const int RewrittenRecords = 64;

    private readonly Lock _gate = new();
    private readonly ICatalogueFiles _files = files ?? new CatalogueFiles(RootOf(settings), log);
    private volatile Copy _copy = new(Catalogue.Empty, Guid.Empty);
    private volatile Catalogue[] _former = [];
    private long _saved;

    // False until this process has written the file, and after a failure: it may end in a partial change.
    private bool _mayAppend;
    private volatile bool _hasAppended;

    /// <summary>Raised after each change.</summary>
    public event Action? Changed;

    /// <summary>A catalogue, with the id of the default space whose controller may change it.</summary>
    public sealed record Copy(Catalogue Catalogue, Guid Cluster)
    {
        public CatalogueDelta After(long version) => Catalogue.After(version) with { Cluster = Cluster };
    }

    public Copy Own => _copy;

    public Catalogue Current => _copy.Catalogue;

    /// <summary>The copies that were quarantined, the latest first.</summary>
    public IReadOnlyList<Catalogue> Former => _former;

    /// <summary>The directory of all key spaces. It exists only in a pool that has had one.</summary>
    public string Root { get; } = RootOf(settings);

    /// <inheritdoc cref="ICatalogueFiles.Exist"/>
    public bool HasFiles => _files.Exist;

    /// <summary>The data directory of this node's replica of a space.</summary>
    public string DirectoryOf(SpaceRecord space) => DeviceNames.Combine(Root, space.Directory);

    /// <summary>A node with its recorded address; null if there is none.</summary>
    public Member? Find(string node) => Current.Addresses.GetValueOrDefault(node);

    /// <summary>The record of a space that this node has known.</summary>
    public SpaceRecord RecordOf(Guid space) =>
        Current.ById.GetValueOrDefault(space) ?? _former.First(old => old.ById.ContainsKey(space)).ById[space];

    /// <summary>The latest records of the replicas on the disk, of which only the directories are known.</summary>
    public IEnumerable<SpaceRecord> Identify(IEnumerable<SpaceRecord> found)
    {
        Catalogue[] all = [Current, .. _former];
        return found.Select(space => all.Select(one => one.FindByDirectory(space)).OfType<SpaceRecord>()
            .FirstOrDefault(space));
    }

    /// <summary>Those of them that are deleted or replaced, and may expire or give way; the oldest first.</summary>
    public IEnumerable<SpaceRecord> Dispensable(IEnumerable<SpaceRecord> found) => Identify(found)
        .Where(space => space.Kept?.Until is not null && !Current.IsBeingReplaced(space))
        .OrderBy(space => space.Kept!.Since);

    /// <summary>Whether an undo may be using this node's disk, so that no kept data gives way. The copy of a failed
    /// undo counts until it has stopped.</summary>
    /// <param name="runs">Whether the replica of a space runs here.</param>
    /// <param name="holds">Whether its files are here. An undo also reads those that a move has left behind.</param>
    public bool IsUndoing(Func<Guid, bool> runs, Func<SpaceRecord, bool> holds)
    {
        var (catalogue, self) = (Current, settings.Self.Node.Name);
        return catalogue.Unfinished.Exists(space => space.Source != Guid.Empty && (space.Nodes.Contains(self)
                || catalogue.ById.GetValueOrDefault(space.Source)?.Kept?.Space is not { } source
                || source.Hosts.Contains(self) || holds(source)))
            || catalogue.Erased.Exists(space => space.Replaces != Guid.Empty && runs(space.Id));
    }

    /// <summary>Reads the files. Without a usable copy, the node waits for the controller's.</summary>
    /// <param name="cluster">The default space in the data directory. A spare has none, and only its address tells it
    /// from a copy of itself.</param>
    public void Load(Guid cluster)
    {
        if (!HasFiles) return;
        _former = [.. _files.ReadFormer().Select(former => former.Catalogue)];
        if (_files.Read() is not { } copy) return;
        var isOwn = cluster == Guid.Empty
            ? copy.Catalogue.Addresses.GetValueOrDefault(settings.Self.Node.Name)?.IsWhere(settings.Self) == true
            : cluster == copy.Cluster;
        // The last run may have ended before it had compacted the file.
        if (isOwn) (_copy, _saved, _hasAppended) = (copy, copy.Catalogue.Version, IsLarge(copy.Catalogue));
        else Quarantine(copy);
    }

    /// <summary>Takes the changes of its own default space, and stores them. A full disk does not hold them back,
    /// because they may free it.</summary>
    public Task MergeAsync(CatalogueDelta? delta, Guid cluster) =>
        delta is null || delta.Version <= Volatile.Read(ref _saved) ? Task.CompletedTask : ChangeAsync(() =>
        {
            if (Current.Version == 0 || _copy.Cluster == cluster) Store(Current.With(delta), cluster, delta);
        });

    /// <summary>Rewrites the file if changes were appended, which bounds it.</summary>
    public Task CompactAsync() => !_hasAppended ? Task.CompletedTask : _files.RunAsync(() =>
    {
        lock (_gate)
        {
            if (_hasAppended) Save(_copy, null);
        }
    });

    /// <summary>Quarantines the copy, and takes that of another default space, which may be empty. Replicas that both
    /// list keep running.</summary>
    public Task ReplaceAsync(Catalogue catalogue, Guid cluster) => ChangeAsync(() =>
    {
        if (Current.Version > 0) Quarantine(_copy);
        (_saved, _mayAppend, _hasAppended) = (0, false, false);
        Store(catalogue, cluster, null);
    });

    private static string RootOf(NodeSettings node) => Path.Combine(node.Data, DirectoryContents.Spaces);

    private static bool IsLarge(Catalogue catalogue) => catalogue.ById.Count > RewrittenRecords;

    private async Task ChangeAsync(Action change)
    {
        await _files.RunAsync(() =>
        {
            lock (_gate) change();
        });
        Changed?.Invoke();
    }

    private void Quarantine(Copy copy)
    {
        _former = [copy.Catalogue, .. _former];
        log(new LoggedEvent(
            LogEvents.CatalogueQuarantined,
            $"The catalogue of key spaces from the cluster {copy.Cluster} is quarantined, because the cluster or this "
            + "node's address has changed. Its replicas are kept, and run if the controller lists them."));
        // No compaction follows, and no node can fetch this copy again.
        if (IsLarge(copy.Catalogue)) _files.TryWrite(copy);
        _files.Quarantine(copy.Cluster);
    }

    private void Store(Catalogue catalogue, Guid cluster, CatalogueDelta? change)
    {
        var copy = new Copy(catalogue, cluster);
        if (catalogue.Version > _saved) Save(copy, _mayAppend && IsLarge(Current) ? change : null);
        _copy = copy;
    }

    private void Save(Copy copy, CatalogueDelta? change)
    {
        _mayAppend = change is null ? _files.TryWrite(copy) : _files.TryAppend(change);
        _hasAppended = change is not null || _hasAppended && !_mayAppend;
        if (_mayAppend) _saved = copy.Catalogue.Version;
    }
}
