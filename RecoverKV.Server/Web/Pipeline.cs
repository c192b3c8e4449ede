using Google.Protobuf;
using Microsoft.AspNetCore.Http;

namespace RecoverKV.Server.Web;

/// <summary>Serves a stream whose requests are handled concurrently, and answered in order. A request is read only when
/// there is memory for it until its response is sent. The call itself has that for two, so no stream starves.</summary>
internal static class Pipeline
{
    private const int MaxInFlight = 256, BytesInFlight = Reservation.Free / 2;

    public static async Task RunAsync<TRequest, TResponse>(
        RpcCall call, CallBudget budget, Func<TRequest, CancellationToken, Task<TResponse>> serve,
        CancellationToken cancellation)
        where TRequest : class, IMessage<TRequest>, new()
        where TResponse : IMessage
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var memory = new Reservation(budget.Responses);
        var open = new Queue<Task<TResponse>>();
        // The read in progress, and the one that has found the end of the requests or has failed.
        Task<TRequest?>? next = null, last = null;
        try
        {
            while (last is null || open.Count > 0)
            {
                if (last is null && next is null && HasMemory()) next = call.ReadAsync<TRequest>(end.Token).AsTask();
                if (next is { IsCompleted: true })
                {
                    if (!next.IsCompletedSuccessfully || await next is not { } request) last = next;
                    else open.Enqueue(serve(request, end.Token));
                    next = null;
                }
                else if (open.TryPeek(out var first) && first.IsCompleted)
                {
                    await call.BufferAsync(await open.Dequeue());
                    memory.ShrinkTo(BytesInFlight * (open.Count + 1));
                }
                else
                {
                    await call.SendBufferedAsync();
                    await Task.WhenAny(first ?? (Task)next!, next ?? (Task)first!);
                }
            }

            // Most streams end with their client's reset, and each further throw would cost more than a keep-alive.
            call.IsReset = last.Exception?.InnerException is IOException and not BadHttpRequestException
                || last.IsCanceled && call.Http.RequestAborted.IsCancellationRequested;
            if (!call.IsReset) await last;
        }
        finally
        {
            if (open.Count > 0 || next is not null) await end.CancelAsync();
            await Task.WhenAll([.. open, next ?? Task.CompletedTask])
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        bool HasMemory() => open.Count < 2 || open.Count < MaxInFlight && budget.Responses.Waiting == 0
            && memory.TryGrowTo(BytesInFlight * (open.Count + 1));
    }
}
