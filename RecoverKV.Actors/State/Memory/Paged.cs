using System.Numerics;
using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.State;

/// <summary>
/// A list that grows page by page: nothing is ever copied, and references to its items stay good. The first pages are
/// small, each twice as large as the one before. The others are large, as each access reads the length of its page:
/// those of thousands of pages would not stay in the processor's cache. Not thread-safe.
/// </summary>
internal sealed class Paged<T>
    where T : struct
{
    private const int FirstBits = 3;
    private const uint PageBytes = 512 * 1024;
    private T[][] _pages = [];

    private static int MaxBits => BitOperations.Log2(PageBytes / (uint)Unsafe.SizeOf<T>());

    /// <summary>How many items it has.</summary>
    public int Count { get; private set; }

    /// <summary>An item.</summary>
    public ref T this[int index]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            var page = PageOf(index, out var at, out _);
            return ref _pages[page][at];
        }
    }

    /// <summary>Adds an item that is all zero, and says its index.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Add()
    {
        if (PageOf(Count, out _, out var bits) == _pages.Length) AddPage(bits);
        return Count++;
    }

    // Large ones are pinned for the same reason as in RecordMemory.
    private void AddPage(int bits) => _pages = [.. _pages, GC.AllocateArray<T>(1 << bits, pinned: bits == MaxBits)];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int PageOf(int index, out int at, out int bits)
    {
        index += 1 << FirstBits;
        bits = Math.Min(BitOperations.Log2((uint)index), MaxBits);
        at = index & ((1 << bits) - 1);
        return bits - FirstBits + (index >> bits) - 1;
    }
}
