namespace RecoverKV.Actors.State;

/// <summary>What records take in a checkpoint, which is a file of pages.</summary>
internal static class PageUse
{
    /// <summary>Bytes of a page.</summary>
    public const int PageBytes = 8192;

    /// <summary>No record takes more than so many times its bytes, but for what it has in any case.</summary>
    public const int MaxTimes = 3;

    // SQLite's bounds for tables: a row that is longer than the one stands in its page with at least the other, and
    // with the rest in pages of its own, each of which also names the next.
    private const int MaxInPage = PageBytes - 35, MinInPage = (PageBytes - 12) * 32 / 255 - 23;
    private const int Own = PageBytes - sizeof(int);

    // Numbers that have no bytes in memory, or fewer.
    private const int Numbers = 16;

    /// <summary>About the most that a record of so many bytes takes.</summary>
    public static long Of(int length)
    {
        length += Numbers;
        var inPage = length;
        if (length > MaxInPage)
        {
            inPage = MinInPage + (length - MinInPage) % Own;
            if (inPage > MaxInPage) inPage = MinInPage;
        }

        return Share(inPage) + (length - inPage + Own - 1) / Own * (long)PageBytes;
    }

    // Pages that keys are put into in any order are two thirds full, but hold whole records only.
    private static long Share(int length) =>
        length < PageBytes / 4 ? length * 3L / 2 : Math.Min(2L * length, PageBytes);
}
