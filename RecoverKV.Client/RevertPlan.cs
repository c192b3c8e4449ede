using RecoverKV.Client.Reverts;

namespace RecoverKV.Client;

/// <summary>
/// What a revert would do. It holds the old values, in a temporary file if they are large, so dispose of it. It is not
/// thread-safe.
/// </summary>
/// <param name="steps">The value of <see cref="Steps"/>.</param>
/// <param name="commit">Implements <see cref="CommitAsync"/>.</param>
/// <remarks>The constructor is for fakes of <see cref="IRecoverKvClient"/>.</remarks>
public sealed class RevertPlan(IEnumerable<RevertStep> steps, Func<CancellationToken, Task<RevertResult>> commit)
    : IDisposable
{
    /// <summary>The revision that is returned to, or the first that is taken back.</summary>
    public long Revision { get; init; }

    /// <summary>The revision at which the plan read the present keys.</summary>
    public long ReadRevision { get; init; }

    /// <summary>The number of steps of each kind.</summary>
    public RevertCounts Counts { get; init; }

    /// <summary>Whether all changes fit into one write.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>Every key that differs from the target, in ascending order.</summary>
    public IEnumerable<RevertStep> Steps => steps;

    /// <summary>The size of the steps that write.</summary>
    internal ChangeSize Size { get; init; }

    /// <summary>Null in a fake.</summary>
    internal RevertRun? Run { get; init; }

    /// <summary>Whether it is the rest of a <see cref="SavedPlan"/>.</summary>
    internal bool IsResumed { get; init; }

    internal RevertResult Progress => Run!.Progress;

    /// <summary>The file that an unfinished commit has left, if any.</summary>
    internal string? SavedPath => Run?.Saved?.Path;

    /// <summary>Writes the steps, except for keys that have changed after <see cref="ReadRevision"/>.</summary>
    /// <param name="cancellationToken">Stops the revert once the writes in flight have ended.</param>
    /// <remarks>After any exception, some or all steps may have been written. Another call writes the rest.</remarks>
    public Task<RevertResult> CommitAsync(CancellationToken cancellationToken = default) => commit(cancellationToken);

    /// <summary>Releases the old values.</summary>
    public void Dispose() => Run?.Spool.Dispose();
}
