using System.Collections.Concurrent;

namespace RecoverKV.Actors.Threading;

/// <summary>The strands of key spaces that wait for a thread. They have two places for each core in the queue of
/// the thread pool, so the default space and the links between nodes never wait behind hundreds of them.
/// Thread-safe.</summary>
internal sealed class SpaceQueue : IThreadPoolWorkItem
{
    public static readonly SpaceQueue Shared = new();

    private static readonly int Places = 2 * Environment.ProcessorCount;

    private readonly ConcurrentQueue<(IThreadPoolWorkItem Strand, long Since)> _waiting = new();

    // Those that wait or run.
    private int _count;

    /// <summary>Whether the spaces are short of CPU time.</summary>
    public bool IsLong => Volatile.Read(ref _count) > 8 * Places;

    /// <summary>For how long the strands wait.</summary>
    public RecentPeak Waits { get; } = new();

    public void Add(IThreadPoolWorkItem strand)
    {
        _waiting.Enqueue((strand, Environment.TickCount64));
        if (Interlocked.Increment(ref _count) <= Places) NodeThreads.Run(this);
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (_waiting.TryDequeue(out var next))
        {
            if (Environment.TickCount64 is var now && now > next.Since) Waits.Add(now, now - next.Since);
            next.Strand.Execute();
        }

        if (Interlocked.Decrement(ref _count) >= Places) NodeThreads.Run(this);
    }
}
