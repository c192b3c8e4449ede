using System.Runtime.CompilerServices;

namespace RecoverKV.Specs;

/// <summary>
/// Prevents thread pool starvation. The test runner and synchronous specs occupy pool threads, and beyond its minimum
/// of one per CPU the pool adds at most two a second. Meanwhile the sockets and timers of all other specs stand still.
/// </summary>
internal static class PoolThreads
{
    // A minimum in the runtime configuration could not be lowered again, as StarvedApplication must.
    [ModuleInitializer]
    internal static void Reserve() => ThreadPool.SetMinThreads(Environment.ProcessorCount + 16, 1);
}
