using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Extensions;

/// <summary>
/// A client that exists before its cluster is reachable. It connects in the background, and calls wait for that. It
/// connects again if another cluster takes over the addresses. Thread-safe.
/// </summary>
internal sealed partial class LazyClient : IRecoverKvClient, IConnectingClient, IAsyncDisposable, IDisposable
{
    private readonly ClientSource _source;
    private readonly EventLoopTime _time = new(new EventLoop());
    private readonly string _endpoints;
    private int _disposed;

    /// <exception cref="ArgumentException">An option is invalid.</exception>
    internal LazyClient(string name, RecoverKvOptions options, ILoggerFactory loggers)
    {
        var (endpoints, resolved) = options.Resolve();
        _endpoints = string.Join(", ", endpoints);
        var log = new ClusterLog(loggers.CreateLogger("RecoverKV.Client"), name, _endpoints);
        // The client outlives the request that first resolves it, and must not keep its logging scope or activity.
        using (ExecutionContext.SuppressFlow())
            _source = new ClientSource(endpoints, resolved with { Listener = log }, followsNewCluster: true);
    }

    /// <summary>Why the client has no connection to any node, or null if it has one or the cause is unknown.</summary>
    internal string? Failure => _source.Current is { IsCompletedSuccessfully: true } connected
        ? connected.Result.WhyNoNodeIsReachable
        : _source.LastFailure ?? $"No node has answered at {_endpoints} yet.";

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _disposed, 1) == 0 ? _source.DisposeAsync() : default;

    // A container or a configuration root may be disposed synchronously.
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>The client of the present cluster, for calls that pass revisions to each other.</summary>
    public Task<RecoverKvClient> PinAsync(CancellationToken cancellation) => CallAsync(Task.FromResult, cancellation);

    /// <summary>Whether a call failed because its owner disposed the client. This class also disposes the inner client
    /// of a replaced cluster, and stays usable.</summary>
    internal static bool IsDisposal(IRecoverKvClient client, Exception? failure) =>
        failure is ObjectDisposedException && (client is not LazyClient lazy || Volatile.Read(ref lazy._disposed) != 0);

    private RecoverKvClient? Connected
    {
        get
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, typeof(IRecoverKvClient));
            return _source.Current is { IsCompletedSuccessfully: true } connected ? connected.Result : null;
        }
    }

    private Task<T> CallAsync<T>(
        Func<RecoverKvClient, Task<T>> call, CancellationToken cancellation, bool waitsForever = false) =>
        Connected is { } client ? call(client) : CallLaterAsync(call, waitsForever, cancellation);

    private Task CallAsync(
        Func<RecoverKvClient, Task> call, CancellationToken cancellation, bool waitsForever = false) =>
        Connected is { } client ? call(client) : CallLaterAsync(call, waitsForever, cancellation);

    private async Task<T> CallLaterAsync<T>(
        Func<RecoverKvClient, Task<T>> call, bool waitsForever, CancellationToken cancellation) =>
        await call(await WaitAsync(waitsForever, cancellation).ResumeOnWorker()).ResumeOnWorker();

    private async Task CallLaterAsync(
        Func<RecoverKvClient, Task> call, bool waitsForever, CancellationToken cancellation) =>
        await call(await WaitAsync(waitsForever, cancellation).ResumeOnWorker()).ResumeOnWorker();

    private IAsyncEnumerable<T> Enumerate<T>(
        Func<RecoverKvClient, IAsyncEnumerable<T>> call, bool waitsForever, CancellationToken cancellation) =>
        Connected is { } client ? call(client) : EnumerateLaterAsync(call, waitsForever, cancellation);

    private async IAsyncEnumerable<T> EnumerateLaterAsync<T>(
        Func<RecoverKvClient, IAsyncEnumerable<T>> call, bool waitsForever,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var client = await WaitAsync(waitsForever, cancellation).ConfigureAwait(false);
        await foreach (var item in call(client).WithCancellation(cancellation).ConfigureAwait(false)) yield return item;
    }

    private async Task<RecoverKvClient> WaitAsync(bool forever, CancellationToken cancellation)
    {
        try
        {
            var timeout = forever ? Timeout.InfiniteTimeSpan : _source.Deadline;
            return await _source.Current.WaitAsync(timeout, _time, cancellation).ResumeOnWorker();
        }
        catch (TimeoutException)
        {
            throw new NotDoneException(string.Create(
                CultureInfo.InvariantCulture,
                $"The client did not connect within {_source.Deadline.TotalSeconds:0.###} s. {Failure}"));
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new NotDoneException("The client was closed before it connected.");
        }
    }
}
