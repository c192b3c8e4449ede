using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Calls that outlast an outage.
public sealed partial class RecoverKvClient
{
    /// <summary>Whether a call failed only because the cluster did not serve it in time.</summary>
    internal bool IsOutage(RecoverKvException failure) => failure.IsUnanswered && !IsDisposed && !IsReplaced
        && !Array.TrueForAll(Map.Table!.Nodes, node => LacksSpace(node.Where));

    /// <summary>
    /// Repeats an idempotent call until the cluster serves or refuses it. One call without a deadline would not do,
    /// because queued writes time out in their order.
    /// </summary>
    internal async Task<T> PersistAsync<T>(Func<Task<T>> call, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (RecoverKvException e) when (IsOutage(e))
            {
                await Loop.DelayAsync(Timing.MaxBackoff, cancellation).ConfigureAwait(false);
                if (IsDisposed) throw;
            }
        }
    }
}
