using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Links;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>All that the pool's decisions need of their node. The pool's simulation has an implementation with one
/// thread, so the code that uses this starts no task and reads no clock in another way, and its awaits keep their
/// context.</summary>
internal interface IPoolNode
{
    /// <summary>For an await that ignores the result.</summary>
    const ConfigureAwaitOptions Quietly =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    NodeSettings Settings { get; }

    string Self { get; }

    TimeProvider Time { get; }

    /// <summary>Completes when the catalogue has been read from the disk.</summary>
    Task Loaded { get; }

    LocalCatalogue Catalogue { get; }

    CatalogueExchange Exchange { get; }

    IPoolRoot Root { get; }

    /// <summary>Whether it runs a replica of a space other than the default one.</summary>
    bool HasReplicas { get; }

    /// <summary>Takes the nodes that wait for a controller.</summary>
    Action<Member>? Announced { get; set; }

    Guid NewId();

    /// <summary>Runs work in the background.</summary>
    Task StartAsync(Func<Task> work);

    /// <inheritdoc cref="StartAsync"/>
    Task<T> StartAsync<T>(Func<Task<T>> work);

    /// <summary>Calls a node, which may be this one. A failure is in the response. The call fails within seconds if
    /// the node dies or is cut off, whatever the timeout.</summary>
    Task<NodeResponse> CallAsync(Member? node, NodeCall call, TimeSpan timeout, CancellationToken stop);

    /// <summary>Calls a node of the catalogue, for a quick response.</summary>
    Task<NodeResponse> CallAsync(string node, NodeCall call, CancellationToken stop);

    /// <inheritdoc cref="SpaceLinks.ProbeAsync"/>
    Task<NodeIdentity?> ProbeAsync(ContactPoint at);

    /// <summary>The last point of each cluster that the archive has under a name.</summary>
    Task<Dictionary<Guid, StoreFigures>> ListArchiveAsync(string name, CancellationToken stop) =>
        Settings.Archive is { } archive
            ? StartAsync(() => ArchivedEnds.ReadAsync(archive.Location, name, stop))
            : Task.FromResult<Dictionary<Guid, StoreFigures>>([]);
}
