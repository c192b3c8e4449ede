using RecoverKV.Client.Reverts;

namespace RecoverKV.Client;

// A revert uses files, so it runs on the thread pool and calls this client as an application does.
public sealed partial class RecoverKvClient
{
    /// <summary>Works out what a revert would do, without changing a key.</summary>
    /// <param name="range">The keys to revert.</param>
    /// <param name="target">What to take back.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="CompactedException">The old values have left the key history.</exception>
    /// <exception cref="RevisionUnknownException">The revision does not exist yet, or that of the time is
    /// unknown.</exception>
    /// <exception cref="PermissionDeniedException">The user may not read and write the whole range.</exception>
    public Task<RevertPlan> PlanRevertAsync(
        KeyRange range, RevertTarget target, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(target);
        return Task.Run(new RevertPlanner(this, View, range, target, cancellationToken).PlanAsync, cancellationToken);
    }

    /// <summary>Takes back changes by writing new revisions. It plans the revert and commits the plan.</summary>
    /// <remarks>After any exception, some or all keys may have been reverted.</remarks>
    /// <inheritdoc cref="PlanRevertAsync"/>
    public async Task<RevertResult> RevertAsync(
        KeyRange range, RevertTarget target, CancellationToken cancellationToken = default)
    {
        using var plan = await PlanRevertAsync(range, target, cancellationToken).ConfigureAwait(false);
        return await plan.CommitAsync(cancellationToken).ConfigureAwait(false);
    }
}
