namespace RecoverKV.Actors.State;

/// <summary>Estimates the space that records use in the pages of a checkpoint file.</summary>
internal static class PageUse
{
    public const int PageBytes = 8192;

    /// <summary>A record uses at most this multiple of its size, plus a fixed overhead.</summary>
    public const int MaxTimes = 3;

    // SQLite's bounds for table rows. A row longer than MaxInPage keeps at least MinInPage bytes in its page. The rest
    // goes to overflow pages, each of which also stores the number of the next.
    private const int MaxInPage = PageBytes - 35, MinInPage = (PageBytes - 12) * 32 / 255 - 23;
    private const int OverflowBytes = PageBytes - sizeof(int);

    // An allowance for numeric columns that are absent or shorter in memory.
    private const int Numbers = 16;

    /// <summary>An approximate upper bound of the file space for a record of this length.</summary>
    public static long Of(int length)
    {
        length += Numbers;
        var inPage = length;
        if (length > MaxInPage)
        {
            inPage = MinInPage + (length - MinInPage) % OverflowBytes;
            if (inPage > MaxInPage) inPage = MinInPage;
        }

        return Share(inPage) + (length - inPage + OverflowBytes - 1) / OverflowBytes * (long)PageBytes;
    }

    // Random inserts leave pages about two thirds full, and a page holds only whole records.
    private static long Share(int length) =>
        length < PageBytes / 4 ? length * 3L / 2 : Math.Min(2L * length, PageBytes);
}
