using System.Globalization;
using System.Runtime.CompilerServices;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

/// <summary>
/// A client that exists before its cluster is reachable. It connects in the background, and calls wait for that. It
/// connects again if another cluster takes over the addresses. Thread-safe.
/// </summary>
/// <param name="source">Provides the client, and is disposed with this one.</param>
internal sealed partial class LazyClient(ClientSource source)
    : IRecoverKvClient, IConnectingClient, IAsyncDisposable, IDisposable
{
    private readonly ClientSource _source = source;
    private readonly EventLoopTime _time = new(new EventLoop());
    private int _disposed;

    /// <summary>Why the calls of any client cannot succeed now; null if no reason is known.</summary>
    internal static string? ProblemOf(IRecoverKvClient? client) =>
        client is LazyClient lazy ? lazy._source.Problem : (client as RecoverKvClient)?.Problem;

    /// <summary>Any client as one that stays with its present cluster, if it can be.</summary>
    internal static async Task<IRecoverKvClient> PinAsync(IRecoverKvClient client, CancellationToken cancellation) =>
        client is LazyClient lazy ? await lazy.PinAsync(cancellation).ConfigureAwait(false) : client;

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
                $"The client did not connect within {_source.Deadline.TotalSeconds:0.###} s. {_source.Problem}"));
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new NotDoneException("The client was closed before it connected.");
        }
    }
}
