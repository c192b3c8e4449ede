using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client;

namespace RecoverKV.Server.Grpc;

/// <summary>The endpoint is healthy while reads are answered.</summary>
internal sealed class EndpointHealth(GrpcOptions options, ClientSource nodes) : IHealthCheck
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        end.CancelAfter(Timeout);
        try
        {
            var store = await nodes.GetAsync(end.Token);
            await store.GetAsync(ReservedKeys.Probe, options.Consistency, end.Token);
            return HealthCheckResult.Healthy();
        }
        catch (Exception e) when (e is RecoverKvException or OperationCanceledException or ObjectDisposedException)
        {
            return HealthCheckResult.Unhealthy("no node is serving reads");
        }
    }
}
