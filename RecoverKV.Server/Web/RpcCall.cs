using System.Buffers;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace RecoverKV.Server.Web;

/// <summary>One remote call, within the limits of its <see cref="CallBudget"/>. Subclasses supply the encoding.
/// One read and one write may be in progress at the same time.</summary>
/// <param name="http">The HTTP exchange.</param>
/// <param name="budget">The limits of all calls together.</param>
/// <param name="noMemory">The front's error for a response that the budget has no memory for, or, given null, for such
/// a request.</param>
internal abstract class RpcCall(HttpContext http, CallBudget budget, Func<IMessage?, RpcException> noMemory)
{
    private const int ChunkBytes = 256 * 1024;

    private readonly Reservation _request = budget.ForRequest();

    /// <summary>The HTTP exchange.</summary>
    public HttpContext Http { get; } = http;

    /// <summary>The error for a response to a request that may have changed something, and so has not failed.</summary>
    public static RpcException ResponseLost =>
        Error(StatusCode.Unknown, "the request was executed, but this node has no memory for its response now");

    /// <summary>The exception that ends a call with a status.</summary>
    public static RpcException Error(StatusCode code, string message) => new(new Status(code, message));

    /// <summary>Serves the call to its end, and returns the status that it ended with.</summary>
    /// <param name="serve">Reads the requests and writes the responses.</param>
    public async Task<Status> RunAsync(Func<RpcCall, Task> serve)
    {
        using var request = _request;
        // The call counts until its response has been sent, which may be after this method has returned.
        Http.Response.OnCompleted(EndCall, budget);
        var status = Status.DefaultSuccess;
        try
        {
            if (!budget.BeginCall()) throw noMemory(null);
            await serve(this);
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
                    if (!_request.TryGrowTo(rest.Length)) throw noMemory(null);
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

    /// <summary>Ends the call with a status.</summary>
    public abstract Task EndAsync(Status status);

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
            if (!reservation.TryGrowTo(memory)) throw noMemory(response);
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

    private static Task EndCall(object budget)
    {
        ((CallBudget)budget).EndCall();
        return Task.CompletedTask;
    }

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
