using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Pool;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>A node's copy of the catalogue, from which its spaces start and serve while the default space is down. The
/// file <c>spaces/catalogue</c> has a line with the format and a CRC-32, and then JSON. Thread-safe.</summary>
internal sealed class LocalCatalogue(NodeSettings settings, Action<LoggedEvent> log)
{
    private readonly Lock _gate = new();
    private readonly RepeatedProblem _problems = new(LogEvents.CatalogueFailed, log);
    private volatile Catalogue _current = Catalogue.Empty;
    private long _saved;

    /// <summary>Raised after each change.</summary>
    public event Action? Changed;

    public Catalogue Current => _current;

    /// <summary>The directory of all key spaces. It exists only in a pool that has had one.</summary>
    public string Root { get; } = Path.Combine(settings.Data, DirectoryContents.Spaces);

    private string FilePath => Path.Combine(Root, "catalogue");

    /// <summary>The data directory of this node's replica of a space.</summary>
    public string DirectoryOf(SpaceRecord space) => Path.Combine(Root, space.Directory);

    /// <summary>A node with its recorded address; null if there is none.</summary>
    public Member? Find(string node) => Current.Addresses.GetValueOrDefault(node);

    /// <summary>Reads the file. If it is unusable, the node waits for the controller's copy.</summary>
    public void Load()
    {
        if (!File.Exists(FilePath)) return;
        try
        {
            _current = CatalogueFile.Read(FilePath).Catalogue;
            _saved = _current.Version;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _problems.Report($"Cannot read {FilePath}, so key spaces start once the default space serves: {e.Message}");
        }
    }

    /// <summary>Takes changes, and stores them. A full disk does not hold them back, because they may free
    /// it.</summary>
    public async Task MergeAsync(CatalogueDelta? delta)
    {
        if (delta is null || delta.Version <= Volatile.Read(ref _saved)) return;
        await OwnThread.Run(() =>
        {
            lock (_gate)
            {
                var merged = _current.With(delta);
                if (merged.Version > _saved) Save(merged);
                _current = merged;
            }
        });
        Changed?.Invoke();
    }

    private void Save(Catalogue catalogue)
    {
        try
        {
            CatalogueFile.Write(Root, catalogue, Guid.Empty);
            _saved = catalogue.Version;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _problems.Report($"Cannot write {FilePath} (will retry): {e.Message}");
        }
    }
}
