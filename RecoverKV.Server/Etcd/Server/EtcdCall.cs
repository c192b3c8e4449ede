using System.Buffers;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using RecoverKV.Server.Grpc;

namespace RecoverKV.Server.Etcd;

/// <summary>One call on etcd's port, within the limits of its <see cref="CallBudget"/>. Subclasses supply the encoding.
/// One read and one write may be in progress at the same time.</summary>
/// <param name="http">The HTTP exchange.</param>
/// <param name="budget">The limits of all calls together.</param>
internal abstract class EtcdCall(HttpContext http, CallBudget budget) : IDisposable
{
    private const int ChunkBytes = 256 * 1024;

    private readonly Reservation _request = budget.ForRequest();

    /// <summary>The HTTP exchange.</summary>
    public HttpContext Http { get; } = http;

    /// <summary>The next request; null at the end. It counts against the budget until the next one is read.</summary>
    public async ValueTask<T?> ReadAsync<T>(CancellationToken cancellation) where T : class, IMessage<T>, new()
    {
        _request.ShrinkTo(0);
        var body = Http.Request.BodyReader;
        Timer? timeout = null;
        try
        {
            while (true)
            {
                var read = await body.ReadAsync(cancellation);
                var rest = read.Buffer;
                T? request = null;
                try
                {
                    if (!_request.TryGrowTo(rest.Length)) throw EtcdErrors.TooManyRequests;
                    request = Take<T>(ref rest, read.IsCompleted);
                }
                finally
                {
                    body.AdvanceTo(rest.Start, request is null ? rest.End : rest.Start);
                }

                if (request is not null || read.IsCompleted) return request;
                if (read.Buffer.Length > CallBudget.Small) timeout ??= AbortLater();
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

    /// <summary>Begins the responses of a stream.</summary>
    public virtual Task BeginStreamAsync() => Task.CompletedTask;

    /// <summary>Sends a response of a stream.</summary>
    public abstract Task SendAsync(IMessage response);

    /// <summary>Ends the call with a status.</summary>
    public abstract Task EndAsync(Status status);

    /// <inheritdoc/>
    public void Dispose() => _request.Dispose();

    /// <summary>Removes the first complete request from the buffer; null if it has none.</summary>
    /// <exception cref="RpcException">The request is malformed or too large.</exception>
    protected abstract T? Take<T>(ref ReadOnlySequence<byte> buffer, bool isFinal) where T : class, IMessage<T>, new();

    /// <summary>Encodes and sends a response that is not small. It keeps only the encoded bytes while it waits for the
    /// client, and aborts the call if the client stops reading.</summary>
    /// <param name="response">The response.</param>
    /// <param name="memory">How many bytes the encoding takes at most.</param>
    /// <param name="encode">Encodes it.</param>
    protected Task SendLargeAsync(IMessage response, long memory, Func<IMessage, byte[]> encode)
    {
        var reservation = budget.ForResponse();
        try
        {
            if (!reservation.TryGrowTo(memory)) throw NoMemoryFor(response);
            var bytes = encode(response);
            reservation.ShrinkTo(bytes.Length);
            return SendChunksAsync(bytes, reservation);
        }
        catch
        {
            reservation.Dispose();
            throw;
        }
    }

    // A client resumes a stream after UNAVAILABLE. Any other response may be that of a write, which has not failed.
    private static RpcException NoMemoryFor(IMessage response) => response switch
    {
        Api.RangeResponse => EtcdErrors.TooManyRequests,
        Api.WatchResponse => EtcdErrors.Other(StatusCode.Unavailable, "this node has no memory for the events now"),
        _ => EtcdErrors.Other(
            StatusCode.Unknown, "the request was executed, but this node has no memory for its response now"),
    };

    private async Task SendChunksAsync(byte[] bytes, Reservation reservation)
    {
        using var held = reservation;
        await using var timeout = AbortLater();
        for (var at = 0; at < bytes.Length; at += ChunkBytes)
        {
            var chunk = bytes.AsMemory(at, Math.Min(ChunkBytes, bytes.Length - at));
            await Http.Response.BodyWriter.WriteAsync(chunk, Http.RequestAborted);
            timeout.Change(budget.Timeout, Timeout.InfiniteTimeSpan);
        }
    }

    private Timer AbortLater() => new(_ => Http.Abort(), null, budget.Timeout, Timeout.InfiniteTimeSpan);
}
