using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Health;

namespace RecoverKV.Client.Extensions;

/// <summary>Passes if a linearizable read succeeds in time, and all parts work. The key need not
/// exist. A failed change of the live settings only degrades it, because that would make all instances unready at once.
/// </summary>
/// <param name="client">The client.</param>
/// <param name="parts">The recipes, settings and integrations that it reports.</param>
/// <param name="settings">The live settings among them.</param>
/// <param name="timeout">The time limit.</param>
/// <param name="isDenied">Whether an earlier check has found that the user may not read the key. The read is then not
/// repeated, because each refusal is an event in the audit log.</param>
internal sealed class RecoverKvHealthCheck(
    IRecoverKvClient client, PartRegistry[] parts, IEnumerable<RecoverKvConfigurationProvider> settings,
    TimeSpan timeout, StrongBox<bool> isDenied) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        string? failure = null;
        try
        {
            await ReadAsync(limit.Token).ConfigureAwait(false);
        }
        catch (RecoverKvException e)
        {
            failure = e.Message;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            var cause = LazyClient.ProblemOf(client) ?? "The cluster may have no quorum.";
            failure = string.Create(
                CultureInfo.InvariantCulture,
                $"A read did not complete within {timeout.TotalSeconds:0.###} s. {cause}");
        }

        var (problems, all) = await PartRegistry.CheckAsync(parts, limit.Token).ConfigureAwait(false);
        string?[] notes = [failure, problems, .. settings.Select(provider => provider.Rejection)];
        var description = string.Join(' ', notes.OfType<string>());
        var status = (failure ?? problems) is null ? HealthStatus.Degraded : context.Registration.FailureStatus;
        return description == "" ? HealthCheckResult.Healthy(data: all) : new(status, description, data: all);
    }

    private async Task ReadAsync(CancellationToken cancellation)
    {
        try
        {
            if (!isDenied.Value)
            {
                await client.GetAsync("health", ReadConsistency.Linearizable, cancellation).ConfigureAwait(false);
                return;
            }

            // Any user may look for a lease that does not exist, so this checks the login.
            await client.GetLeaseAsync(long.MaxValue, cancellation).ConfigureAwait(false);
        }
        catch (PermissionDeniedException)
        {
            isDenied.Value = true;
        }

        // The login works. The member list shows a quorum too, and needs no permission.
        await client.ListMembersAsync(ReadConsistency.Linearizable, cancellation).ConfigureAwait(false);
    }
}
