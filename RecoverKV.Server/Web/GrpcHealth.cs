using Grpc.Core;
using Grpc.Health.V1;
using static Grpc.Health.V1.HealthCheckResponse.Types;

namespace RecoverKV.Server.Web;

/// <summary>gRPC's standard health service. It knows only the server as a whole, whose name is empty.
/// Thread-safe.</summary>
/// <param name="isServing">Finds out, within a few seconds, whether the front can serve.</param>
/// <param name="stopping">Cancelled when the server stops.</param>
internal sealed class GrpcHealth(Func<CancellationToken, Task<bool>> isServing, CancellationToken stopping)
{
    private const int PeriodMilliseconds = 2000;

    private readonly Lock _gate = new();
    private (Task<ServingStatus>? Status, long Until) _recent;

    /// <summary>Adds the methods.</summary>
    public void AddTo(GrpcRoutes routes)
    {
        routes.Add("grpc.health.v1.Health/Check", call => call.RunAsync(CheckAsync));
        routes.Add("grpc.health.v1.Health/Watch", call => call.RunAsync(WatchAsync));
    }

    private async Task CheckAsync(RpcCall call)
    {
        var aborted = call.Http.RequestAborted;
        if (await call.ReadOneAsync<HealthCheckRequest>() is not { Service: "" })
            throw RpcCall.Error(StatusCode.NotFound, "unknown service");
        await call.RespondAsync(new HealthCheckResponse { Status = await StatusAsync(aborted) });
    }

    private async Task WatchAsync(RpcCall call)
    {
        var isKnown = await call.ReadOneAsync<HealthCheckRequest>() is { Service: "" };
        using var end = CancellationTokenSource.CreateLinkedTokenSource(call.Http.RequestAborted, stopping);
        var sent = ServingStatus.Unknown;
        try
        {
            for (; ; await Task.Delay(PeriodMilliseconds, end.Token))
                await SendAsync(isKnown ? await RecentStatusAsync() : ServingStatus.ServiceUnknown);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            await SendAsync(ServingStatus.NotServing);
        }

        Task SendAsync(ServingStatus status) =>
            status == sent ? Task.CompletedTask : call.SendAsync(new HealthCheckResponse { Status = sent = status });
    }

    // All watches share one check per period.
    private Task<ServingStatus> RecentStatusAsync()
    {
        lock (_gate)
        {
            var now = Environment.TickCount64;
            if (_recent.Status is null || now >= _recent.Until)
                _recent = (StatusAsync(stopping), now + PeriodMilliseconds);
            return _recent.Status;
        }
    }

    private async Task<ServingStatus> StatusAsync(CancellationToken cancellation) =>
        await isServing(cancellation) ? ServingStatus.Serving : ServingStatus.NotServing;
}
