using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Where a <see cref="LocalCatalogue"/> is stored. A failure is logged, and not thrown.</summary>
internal interface ICatalogueFiles
{
    /// <summary>Whether the node has ever had a catalogue or a replica.</summary>
    bool Exist { get; }

    LocalCatalogue.Copy? Read();

    /// <summary>The quarantined copies, the latest first.</summary>
    IEnumerable<LocalCatalogue.Copy> ReadFormer();

    bool TryWrite(LocalCatalogue.Copy copy);

    /// <summary>Adds a change to the copy that was written last.</summary>
    bool TryAppend(CatalogueDelta change);

    void Quarantine(Guid cluster);

    /// <summary>Runs work that blocks on the files.</summary>
    Task RunAsync(Action work);
}

/// <summary>The catalogues in the directory <c>spaces</c>.</summary>
internal sealed class CatalogueFiles(string root, Action<LoggedEvent> log) : ICatalogueFiles
{
    private const string FormerPrefix = "former-catalogue-";

    private readonly RepeatedProblem _problems = new(LogEvents.CatalogueFailed, log);
    private readonly string _path = Path.Combine(root, CatalogueFile.Name);

    public bool Exist => Directory.Exists(root);

    public LocalCatalogue.Copy? Read() =>
        File.Exists(_path) ? Read(_path, ", so key spaces start once the default space serves") : null;

    public IEnumerable<LocalCatalogue.Copy> ReadFormer()
    {
        string[] files = [];
        Try($"Cannot list {root}", () =>
            files = [.. Directory.GetFiles(root, $"{FormerPrefix}*").OrderByDescending(File.GetLastWriteTimeUtc)]);
        return files.Select(file => Read(file, "")).OfType<LocalCatalogue.Copy>();
    }

    public bool TryWrite(LocalCatalogue.Copy copy) =>
        Try($"Cannot write {_path} (will retry)", () => CatalogueFile.Write(root, copy.Catalogue, copy.Cluster));

    public bool TryAppend(CatalogueDelta change) =>
        Try($"Cannot write {_path} (will retry)", () => CatalogueFile.Append(_path, change));

    public void Quarantine(Guid cluster) => Try(
        $"Cannot rename {_path}", () => DurableFiles.Move(_path, Path.Combine(root, $"{FormerPrefix}{cluster:N}")));

    public Task RunAsync(Action work) => OwnThread.Run(work);

    private LocalCatalogue.Copy? Read(string file, string consequence)
    {
        LocalCatalogue.Copy? copy = null;
        Try($"Cannot read {file}{consequence}", () =>
        {
            var (catalogue, cluster) = CatalogueFile.Read(file);
            copy = new LocalCatalogue.Copy(catalogue, cluster);
        });
        return copy;
    }

    private bool Try(string failure, Action work)
    {
        try
        {
            work();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _problems.Report($"{failure}: {e.Message}");
            return false;
        }
    }
}
