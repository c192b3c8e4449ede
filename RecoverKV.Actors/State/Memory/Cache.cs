using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace RecoverKV.Actors.State;

/// <summary>Prefetching into the CPU cache.</summary>
internal static class Cache
{
    /// <summary>The size of a cache line in bytes.</summary>
    public const int Line = 64;

    /// <summary>
    /// Loads the cache line of a location, without waiting if the CPU supports that. It is only a hint, so the garbage
    /// collector may safely move the location meanwhile.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static unsafe void Prefetch<T>(ref T place)
        where T : unmanaged
    {
        if (Sse.IsSupported) Sse.Prefetch0(Unsafe.AsPointer(ref place));
        else _ = Volatile.Read(ref Unsafe.As<T, byte>(ref place));
    }
}
