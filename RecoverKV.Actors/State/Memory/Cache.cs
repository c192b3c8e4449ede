using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace RecoverKV.Actors.State;

/// <summary>The processor's cache. Stateless.</summary>
internal static class Cache
{
    /// <summary>Bytes of one of its lines.</summary>
    public const int Line = 64;

    /// <summary>Fetches the line of a place, where the processor can without waiting for it. It is a hint: no harm is
    /// done if the collector moves the place meanwhile.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static unsafe void Prefetch<T>(ref T place)
        where T : unmanaged
    {
        if (Sse.IsSupported) Sse.Prefetch0(Unsafe.AsPointer(ref place));
        else _ = Volatile.Read(ref Unsafe.As<T, byte>(ref place));
    }
}
