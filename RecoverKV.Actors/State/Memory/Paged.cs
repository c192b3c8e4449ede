using System.Numerics;
using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.State;

/// <summary>
/// A list that grows page by page, so items are never copied and references to them stay valid. Pages start small and
/// double in size up to a limit. That limit is large because each access reads its page's length, and the lengths of
/// thousands of pages would not stay in the CPU cache. Not thread-safe.
/// </summary>
internal sealed class Paged<T>
    where T : struct
{
    private const int FirstBits = 3;
    private const uint PageBytes = 512 * 1024;
    private T[][] _pages = [];

    private static int MaxBits => BitOperations.Log2(PageBytes / (uint)Unsafe.SizeOf<T>());

    public int Count { get; private set; }

    /// <summary>The size of its pages.</summary>
    public long Bytes { get; private set; }

    public ref T this[int index]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            var page = PageOf(index, out var at, out _);
            return ref _pages[page][at];
        }
    }

    /// <summary>Appends a zeroed item and returns its index.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Add()
    {
        if (PageOf(Count, out _, out var bits) == _pages.Length) AddPage(bits);
        return Count++;
    }

    /// <summary>Removes the last item. One empty page stays, so that adding and removing in turn allocates
    /// nothing.</summary>
    public void RemoveLast()
    {
        this[--Count] = default;
        if (PageOf(Count, out _, out _) + 2 >= _pages.Length) return;
        Bytes -= (long)_pages[^1].Length * Unsafe.SizeOf<T>();
        _pages = _pages[..^1];
    }

    // Large ones are pinned as in RecordMemory. They are seldom freed, so they leave few gaps.
    private void AddPage(int bits)
    {
        _pages = [.. _pages, GC.AllocateArray<T>(1 << bits, pinned: bits == MaxBits)];
        Bytes += (long)Unsafe.SizeOf<T>() << bits;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int PageOf(int index, out int at, out int bits)
    {
        index += 1 << FirstBits;
        bits = Math.Min(BitOperations.Log2((uint)index), MaxBits);
        at = index & ((1 << bits) - 1);
        return bits - FirstBits + (index >> bits) - 1;
    }
}
