using System.Buffers;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using RecoverKV.Actors.Collection;

namespace RecoverKV.Server.Web;

/// <summary>One remote call, within the limits of its <see cref="CallBudget"/>. Subclasses supply the encoding.
/// One read and one write may be in progress at the same time.</summary>
/// <param name="http">The HTTP exchange.</param>
/// <param name="budget">The limits of all calls together.</param>
/// <param name="noMemory">The front's error for a response that the budget has no memory for, or, given null, for such
/// a request.</param>
[SuppressMessage("Design", "CA1001", Justification = "RunAsync returns the reservations.")]
internal abstract class RpcCall(HttpContext http, CallBudget budget, Func<IMessage?, RpcException> noMemory)
{
    // Kestrel's buffer of a response, and the piece that is being added to it.
    private const int SendingBytes = 96 * 1024;

    // What is written between two flushes: two whole frames of HTTP/2.
    private const int BlockBytes = 32 * 1024;

    // From this size on, the values of a response matter if they are overwritten while it is sent.
    private const int LongResponse = 1024 * 1024;

    private static readonly TimeSpan ContendedTimeout = TimeSpan.FromSeconds(5);

    private readonly Reservation _request = new(budget.Requests);

    /// <summary>The HTTP exchange.</summary>
    public HttpContext Http { get; } = http;

    /// <summary>The memory of the response that it collects or sends.</summary>
    public ResponseMemory Response { get; } = new(budget, () => noMemory(null));

    /// <summary>What its connection holds; null until it runs.</summary>
    public ClientShare? Share { get; private set; }

    /// <summary>Whether its service has returned because the client has ended the call.</summary>
    public bool IsReset { get; set; }

    /// <summary>The error for a response to a request that may have changed something, and so has not failed.</summary>
    public static RpcException ResponseLost =>
        Error(StatusCode.Unknown, "the request was executed, but this node has no memory for its response now");

    /// <summary>Whether a call keeps leases alive, frees space or probes the node.</summary>
    public static bool IsUrgent(HttpContext http) => Path.GetFileName(http.Request.Path.Value.AsSpan())
        is "LeaseKeepAlive" or "LeaseRevoke" or "Compact" or "Status" or "Check" or "keepalive" or "revoke"
        or "compaction" or "status";

    /// <summary>The exception that ends a call with a status.</summary>
    public static RpcException Error(StatusCode code, string message) => new(new Status(code, message));

    /// <summary>Serves the call to its end, and returns the status that it ended with.</summary>
    /// <param name="serve">Reads the requests and writes the responses.</param>
    public async Task<Status> RunAsync(Func<RpcCall, Task> serve)
    {
        using var request = _request;
        using var response = Response;
        var isAdmitted = budget.BeginCall(Http.Connection.Id ?? "", IsUrgent(Http), out var share);
        Share = share;
        // The call counts until its response has been sent, which may be after this method has returned.
        Http.Response.OnCompleted(static call => ((RpcCall)call).Completed(), this);
        var status = Status.DefaultSuccess;
        try
        {
            if (!isAdmitted) throw noMemory(null);
            await serve(this);
            if (IsReset) return Status.DefaultCancelled;
        }
        catch (RpcException e)
        {
            status = e.Status;
        }

        await EndAsync(status);
        return status;
    }

    /// <summary>The request of a call that has exactly one.</summary>
    public async ValueTask<T> ReadOneAsync<T>() where T : class, IMessage<T>, new() =>
        await ReadAsync<T>(Http.RequestAborted) ?? Missing<T>();

    /// <summary>The next request; null at the end. It counts against the budget until the next one is read.
    /// While it waits for memory, flow control keeps the client from sending the rest of it.</summary>
    public async ValueTask<T?> ReadAsync<T>(CancellationToken cancellation) where T : class, IMessage<T>, new()
    {
        _request.ShrinkTo(0);
        var body = Http.Request.BodyReader;
        Timer? timeout = null;
        var isReserved = false;
        try
        {
            while (true)
            {
                var read = await body.ReadAsync(cancellation);
                var rest = read.Buffer;
                if (!isReserved && MemoryFor(rest) is > Reservation.Free and var memory)
                {
                    body.AdvanceTo(rest.Start);
                    isReserved = await (Share is null
                        ? budget.ReserveRequestAsync(_request, memory, cancellation)
                        : budget.ReserveRequestAsync(_request, Share, memory, cancellation));
                    if (!isReserved) throw noMemory(null);
                    continue;
                }

                T? request = null;
                try
                {
                    request = Take<T>(ref rest, read.IsCompleted);
                }
                finally
                {
                    body.AdvanceTo(rest.Start, request is null ? rest.End : rest.Start);
                }

                if (request is not null || read.IsCompleted) return request;
                if (isReserved) timeout ??= new(_ => Http.Abort(), null, budget.Timeout, Timeout.InfiniteTimeSpan);
            }
        }
        finally
        {
            if (timeout is not null) await timeout.DisposeAsync();
        }
    }

    /// <summary>The requests of a stream, as they arrive.</summary>
    public async IAsyncEnumerable<T> ReadAllAsync<T>([EnumeratorCancellation] CancellationToken cancellation)
        where T : class, IMessage<T>, new()
    {
        while (await ReadAsync<T>(cancellation) is { } request) yield return request;
    }

    /// <summary>The request of a unary call that has no body.</summary>
    public abstract T Missing<T>() where T : new();

    /// <summary>Writes the response of a unary call.</summary>
    public abstract Task RespondAsync(IMessage response);

    /// <summary>Begins a stream, whose requests may be any number and far apart.</summary>
    public virtual Task BeginStreamAsync()
    {
        if (Http.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate) rate.MinDataRate = null;
        if (Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            size.MaxRequestBodySize = null;
        return Task.CompletedTask;
    }

    /// <summary>Sends a response of a stream.</summary>
    public abstract Task SendAsync(IMessage response);

    /// <summary>The same, but the response may wait for further ones, until <see cref="SendBufferedAsync"/>.</summary>
    public virtual Task BufferAsync(IMessage response) => SendAsync(response);

    /// <summary>Sends the responses that wait.</summary>
    public virtual Task SendBufferedAsync() => Task.CompletedTask;

    /// <summary>Ends the call with a status.</summary>
    public abstract Task EndAsync(Status status);

    /// <summary>Removes the first complete request from the buffer; null if it has none.</summary>
    /// <exception cref="RpcException">The request is malformed or too large.</exception>
    protected abstract T? Take<T>(ref ReadOnlySequence<byte> buffer, bool isFinal) where T : class, IMessage<T>, new();

    /// <summary>What the request at the start of the buffer takes with all its copies; 0 if that is not known
    /// yet.</summary>
    protected abstract long MemoryFor(ReadOnlySequence<byte> buffer);

    /// <summary>The request takes less memory than was reserved for it.</summary>
    protected void ShrinkRequestTo(long bytes) => _request.ShrinkTo(bytes);

    /// <summary>Sends a response that is not small, as fast as the client reads it.</summary>
    /// <param name="response">The response.</param>
    /// <param name="size">Its size in the binary format.</param>
    /// <param name="pieces">Encodes it.</param>
    protected async Task SendLargeAsync(IMessage response, int size, IEnumerable<ReadOnlyMemory<byte>> pieces)
    {
        using var held = Response;
        var memory = SendingBytes + (size > Pieces.Size ? Pieces.MemoryOf(response) : 0);
        if (!await held.HoldAsync(memory, Http.RequestAborted)) throw noMemory(response);
        // Before the start, Kestrel cannot take more than one buffer of an HTTP/1 response.
        await Http.Response.StartAsync(Http.RequestAborted);
        var (body, unflushed, space) = (Http.Response.BodyWriter, 0, Memory<byte>.Empty);
        // A response keeps its values alive although they are overwritten meanwhile, which no budget counts.
        var isExhausted = size > LongResponse ? GarbageCollector.WatchForExhaustion() : null;
        foreach (var piece in pieces)
        {
            for (int at = 0, length; at < piece.Length; at += length)
            {
                if (space.IsEmpty) space = body.GetMemory(BlockBytes)[..BlockBytes];
                length = Math.Min(space.Length - unflushed, piece.Length - at);
                piece.Slice(at, length).CopyTo(space[unflushed..]);
                if ((unflushed += length) < space.Length) continue;
                body.Advance(unflushed);
                (unflushed, space) = (0, default);
                await FlushAsync(budget.Timeout, isExhausted);
            }
        }

        if (unflushed > 0) body.Advance(unflushed);
        await FlushAsync(budget.Timeout, isExhausted);
    }

    /// <summary>Sends what has been written. It aborts the call if the client reads nothing for too long, or for a few
    /// seconds while others wait for memory.</summary>
    /// <param name="timeout">What is too long.</param>
    /// <param name="isExhausted">Whether the heap has no space for the response any more.</param>
    protected async Task FlushAsync(TimeSpan timeout, Func<bool>? isExhausted = null)
    {
        Task flush = Http.Response.BodyWriter.FlushAsync(Http.RequestAborted).AsTask();
        for (var since = Stopwatch.GetTimestamp(); !flush.IsCompleted;)
        {
            // HTTP/1 writes straight to the socket, whose buffers close no connection by themselves.
            var isOverdrawn = !HttpProtocol.IsHttp2(Http.Request.Protocol)
                && ConnectionBuffers.IsOverdrawn(budget.Connections);
            var waited = Stopwatch.GetElapsedTime(since);
            if (isExhausted?.Invoke() is true || isOverdrawn || waited >= timeout
                || (waited >= ContendedTimeout && budget.IsContended))
            {
                Http.Abort();
                await flush.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                throw new OperationCanceledException();
            }

            await flush.WaitAsync(TimeSpan.FromMilliseconds(isExhausted is null ? 1000 : 100))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await flush;
    }

    private Task Completed()
    {
        budget.EndCall(Share!);
        return Task.CompletedTask;
    }
}
