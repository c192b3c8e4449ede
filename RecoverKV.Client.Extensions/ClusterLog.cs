using Microsoft.Extensions.Logging;
using RecoverKV.Client.Diagnostics;
using RecoverKV.Client.Health;

namespace RecoverKV.Client.Extensions;

/// <summary>
/// Logs the changes of a client's connections. It writes in order on the thread pool, so that a slow logger never
/// delays the client's thread.
/// </summary>
internal sealed partial class ClusterLog(ILogger logger, string client, string endpoints) : IClusterListener
{
    public const string Category = "RecoverKV.Client";

    private readonly Lock _gate = new();
    private Task _written = Task.CompletedTask;
    private string? _lastFailure;

    public void Connected() => Write(() =>
    {
        _lastFailure = null;
        LogConnected(client, endpoints);
    });

    public void ConnectFailed(string reason) => Write(() =>
    {
        LogConnectFailed(reason == _lastFailure ? LogLevel.Debug : LogLevel.Warning, client, reason);
        _lastFailure = reason;
    });

    public void ConnectionLost(string node, string address, string reason) =>
        Write(() => LogConnectionLost(client, node, address, reason));

    public void ConnectionRestored(string node, string address) =>
        Write(() => LogConnectionRestored(client, node, address));

    public void SequencerChanged(string? previous, string node, long epoch) => Write(() =>
    {
        if (previous is not null) LogSequencerChanged(client, node, epoch, previous);
    });

    public void ClusterReplaced() => Write(() => LogClusterReplaced(client, endpoints));

    public void OtherClusterFound(string explanation) => Write(() => LogOtherClusterFound(client, explanation));

    public static void StateChanged(ILogger logger, PartStatus status)
    {
        if (status.Problem is null) PartWorking(logger, status.Name);
        else PartNotWorking(logger, status.Name, status.Since, status.Problem);
    }

    /// <summary>A client that connects in the background, and logs here.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public static LazyClient Connect(string name, RecoverKvOptions options, ILogger logger)
    {
        var (endpoints, resolved) = options.Resolve();
        var log = new ClusterLog(logger, name, string.Join(", ", endpoints));
        // The client outlives the request that first resolves it, and must not keep its logging scope or activity.
        using (ExecutionContext.SuppressFlow())
            return new(new ClientSource(endpoints, resolved with { Listener = log }, followsNewCluster: true));
    }

    private void Write(Action log)
    {
        lock (_gate) _written = _written.ContinueWith(_ => log(), TaskScheduler.Default);
    }

    [LoggerMessage(
        EventId = 1, EventName = "Connected", Level = LogLevel.Information,
        Message = "Client {Client} connected to the cluster at {Endpoints}.")]
    private partial void LogConnected(string client, string endpoints);

    [LoggerMessage(
        EventId = 2, EventName = "ConnectFailed",
        Message = "Client {Client} cannot connect and keeps trying. {Reason}")]
    private partial void LogConnectFailed(LogLevel level, string client, string reason);

    [LoggerMessage(
        EventId = 3, EventName = "ConnectionLost", Level = LogLevel.Warning,
        Message = "Client {Client} has no connection to {Node} at {Address}: {Reason}.")]
    private partial void LogConnectionLost(string client, string node, string address, string reason);

    [LoggerMessage(
        EventId = 4, EventName = "ConnectionRestored", Level = LogLevel.Information,
        Message = "Client {Client} reconnected to {Node} at {Address}.")]
    private partial void LogConnectionRestored(string client, string node, string address);

    [LoggerMessage(
        EventId = 5, EventName = "SequencerChanged", Level = LogLevel.Information,
        Message = "Client {Client} follows the new sequencer {Node} in epoch {Epoch}, after {Previous}.")]
    private partial void LogSequencerChanged(string client, string node, long epoch, string previous);

    [LoggerMessage(
        EventId = 6, EventName = "ClusterReplaced", Level = LogLevel.Warning,
        Message = "Client {Client} connects again: the nodes at {Endpoints} now belong to a different cluster.")]
    private partial void LogClusterReplaced(string client, string endpoints);

    // Keep all messages of the assembly in this class. The generator emits several classes in a random order, which
    // makes two builds differ.
    [LoggerMessage(
        EventId = 7, EventName = "ConfigurationInterrupted", Level = LogLevel.Warning,
        Message = "The configuration under {Prefix} may be out of date and will be read again. {Reason}")]
    public static partial void ConfigurationInterrupted(ILogger logger, Key prefix, string reason);

    [LoggerMessage(
        EventId = 8, EventName = "ReloadCallbackFailed", Level = LogLevel.Error,
        Message = "The application failed to apply a change of the configuration under {Prefix}.")]
    public static partial void ReloadCallbackFailed(ILogger logger, Exception exception, Key prefix);

    [LoggerMessage(
        EventId = 11, EventName = "Campaigning", Level = LogLevel.Information,
        Message = "Campaigning in the election {Election}.")]
    public static partial void Campaigning(ILogger logger, string election);

    [LoggerMessage(
        EventId = 12, EventName = "Elected", Level = LogLevel.Information,
        Message = "Leading the election {Election} with the fencing token {Token}.")]
    public static partial void Elected(ILogger logger, string election, long token);

    [LoggerMessage(
        EventId = 13, EventName = "LeadershipLost", Level = LogLevel.Warning,
        Message = "Lost the leadership of {Election}: the lease was revoked or not renewed, or the key was deleted.")]
    public static partial void LeadershipLost(ILogger logger, string election);

    [LoggerMessage(
        EventId = 14, EventName = "WorkFailed",
        Message = "The work of the leader of {Election} failed.")]
    public static partial void WorkFailed(ILogger logger, LogLevel level, Exception exception, string election);

    [LoggerMessage(
        EventId = 15, EventName = "WorkNotStopping", Level = LogLevel.Warning,
        Message = "The work of the leader of {Election} was cancelled but still runs. Waiting for it to end.")]
    public static partial void WorkNotStopping(ILogger logger, string election);

    [LoggerMessage(
        EventId = 16, EventName = "WorkEnded", Level = LogLevel.Information,
        Message = "The work of the leader of {Election} has ended. Resigning.")]
    public static partial void WorkEnded(ILogger logger, string election);

    [LoggerMessage(
        EventId = 17, EventName = "Registered", Level = LogLevel.Information,
        Message = "Registered the key {Key} with the lease {Lease}.")]
    public static partial void Registered(ILogger logger, string key, long lease);

    [LoggerMessage(
        EventId = 18, EventName = "RegistrationLost", Level = LogLevel.Warning,
        Message = "Lost the registration of {Key}: {Reason}.")]
    public static partial void RegistrationLost(ILogger logger, string key, string reason);

    [LoggerMessage(
        EventId = 19, EventName = "RecipeInterrupted",
        Message = "The {Recipe} {Name} failed and will be retried. {Reason}")]
    public static partial void RecipeInterrupted(
        ILogger logger, LogLevel level, string recipe, string name, string reason);

    [LoggerMessage(20, LogLevel.Information, "The view of {Prefix} has loaded revision {Revision}.")]
    public static partial void ViewLoaded(ILogger logger, string prefix, long revision);

    [LoggerMessage(EventId = 21, Message = "The view of {Prefix} will read its keys again. {Reason}")]
    public static partial void ViewInterrupted(ILogger logger, LogLevel level, string prefix, string reason);

    [LoggerMessage(22, LogLevel.Warning, "The view of {Prefix} may be out of date at revision {Revision}. {Reason}")]
    public static partial void ViewStale(ILogger logger, string prefix, long revision, string reason);

    [LoggerMessage(23, LogLevel.Information, "The view of {Prefix} is current again at revision {Revision}.")]
    public static partial void ViewCurrent(ILogger logger, string prefix, long revision);

    [LoggerMessage(
        24, LogLevel.Warning, "A view skips {Count} unreadable key(s) at revision {Revision}, such as {Key}: {Error}.")]
    public static partial void ViewKeysSkipped(ILogger logger, int count, long revision, string key, string error);

    [LoggerMessage(25, LogLevel.Warning, "The {Part} has not been working since {Since:u}. {Reason}")]
    private static partial void PartNotWorking(ILogger logger, string part, DateTimeOffset since, string reason);

    [LoggerMessage(26, LogLevel.Information, "The {Part} works again.")]
    private static partial void PartWorking(ILogger logger, string part);

    [LoggerMessage(
        EventId = 27, EventName = "OtherClusterFound", Level = LogLevel.Warning,
        Message = "Client {Client} stays with its cluster. {Reason}")]
    private partial void LogOtherClusterFound(string client, string reason);

    [LoggerMessage(
        28, LogLevel.Error,
        "Revision {Revision} of the configuration under {Prefix} is rejected. The last good one stays.")]
    public static partial void ConfigurationRejected(ILogger logger, Exception exception, long revision, Key prefix);
}
