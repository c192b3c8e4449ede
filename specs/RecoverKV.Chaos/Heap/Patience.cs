using RecoverKV.Client;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.Heap;

/// <summary>The waits of the heap check. They only end a run that hangs, so a busy machine does not reach
/// them.</summary>
internal static class Patience
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    public static RecoverKvClientOptions Client(string? space) =>
        new() { ConnectTimeout = Limit, Deadline = Limit, Space = space };

    /// <exception cref="TimeoutException">The condition did not come true.</exception>
    public static Task UntilAsync(string what, Func<Task<bool>> condition, CancellationToken cancellation) =>
        Poll.UntilAsync(
            () =>
            {
                cancellation.ThrowIfCancellationRequested();
                return condition().WaitAsync(cancellation);
            },
            Limit, what);

    /// <summary>Returns false if the store is full.</summary>
    public static async Task<bool> IsAcceptedAsync(Task write)
    {
        try
        {
            await write;
            return true;
        }
        catch (StoreFullException)
        {
            return false;
        }
    }

    /// <summary>Makes so many calls, of which a few are in flight at once.</summary>
    public static Task ForAsync(int count, Func<int, Task> call, CancellationToken cancellation) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = 64, CancellationToken = cancellation },
        async (i, _) => await call(i));
}
