using System.Runtime.CompilerServices;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>Downloads and decodes objects ahead of their use, which hides the latency of a bucket.</summary>
internal static class ReadAhead
{
    /// <summary>The completed reads, in order. A failure shows only when its read is awaited.</summary>
    public static async IAsyncEnumerable<(TName Name, Task<T> Read)> Of<TName, T>(
        IEnumerable<TName> names, int window, Func<TName, CancellationToken, Task<T>> read,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var remaining = names.GetEnumerator();
        var running = new Queue<(TName Name, Task<T> Read)>();
        try
        {
            while (true)
            {
                while (running.Count < window && remaining.MoveNext())
                    running.Enqueue((remaining.Current, read(remaining.Current, stop.Token)));
                if (!running.TryDequeue(out var next)) break;
                await ((Task)next.Read).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                yield return next;
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(running.Select(Task (item) => item.Read))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
