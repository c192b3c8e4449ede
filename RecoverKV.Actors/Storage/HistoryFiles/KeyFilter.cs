using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>Lets a reader skip the blocks that have no key of its range. A block records its lowest and highest key,
/// and a Bloom filter of its keys and their first prefixes that end in a slash or a colon. The filter is stored, so
/// its constants are a format. Not thread-safe.</summary>
internal sealed class KeyFilter
{
    private const int MaxKeyBytes = 128, MaxPrefixes = 4;

    // Each item sets four bits of one word. With five items to a word, about one lookup in a hundred is a false match.
    private const int ItemsPerWord = 5;

    private readonly List<ulong> _hashes = [];
    private Key? _lowest, _highest;
    private Key _previous;

    public void Add(Key key)
    {
        var bytes = key.Bytes.Span;
        if (_lowest is not { } lowest || key < lowest) _lowest = key;
        if (_highest is not { } highest || key > highest) _highest = key;
        _hashes.Add(XxHash3.HashToUInt64(bytes));
        var known = bytes.CommonPrefixLength(_previous.Bytes.Span);
        for (int end = NextPrefix(bytes, 0), i = 0; end > 0 && i < MaxPrefixes; end = NextPrefix(bytes, end), i++)
            if (end > known) _hashes.Add(XxHash3.HashToUInt64(bytes[..end]));
        _previous = key;
    }

    /// <summary>Returns the summary of the keys so far, and starts again.</summary>
    public BlockKeys Take()
    {
        var filter = new byte[(_hashes.Count / ItemsPerWord + 1) * sizeof(ulong)];
        foreach (var hash in _hashes)
        {
            var word = filter.AsSpan(WordOf(hash, filter.Length));
            var bits = BinaryPrimitives.ReadUInt64LittleEndian(word) | BitsOf(hash);
            BinaryPrimitives.WriteUInt64LittleEndian(word, bits);
        }

        var keys = new BlockKeys(
            Start(_lowest!.Value.Bytes.Span).ToArray(), Start(_highest!.Value.Bytes.Span).ToArray(), filter);
        _hashes.Clear();
        (_lowest, _highest, _previous) = (null, null, default);
        return keys;
    }

    /// <summary>False if the block has no key of the range.</summary>
    public static bool MayHave(BlockKeys block, KeyRange range)
    {
        if (!range.IsBelowTo(block.Lowest.Span)) return false;
        if (Start(range.From.Span).SequenceCompareTo(block.Highest.Span) > 0) return false;
        if ((range.Single ?? PrefixOf(range)) is not { } item) return true;
        var hash = XxHash3.HashToUInt64(item.Bytes.Span);
        var word = BinaryPrimitives.ReadUInt64LittleEndian(block.Filter.Span[WordOf(hash, block.Filter.Length)..]);
        return (word & BitsOf(hash)) == BitsOf(hash);
    }

    // The longest recorded prefix that all keys of the range have.
    private static Key? PrefixOf(KeyRange range)
    {
        Key? longest = null;
        var from = range.From.Span;
        for (int end = NextPrefix(from, 0), i = 0; end > 0 && i < MaxPrefixes; end = NextPrefix(from, end), i++)
        {
            var prefix = new Key(range.From[..end]);
            if (range.IsBelowTo(KeyRange.Prefix(prefix).To!.Value.Span)) break;
            longest = prefix;
        }

        return longest;
    }

    // The length of the next prefix that is longer than this; 0 if there is none.
    private static int NextPrefix(ReadOnlySpan<byte> key, int length) =>
        Start(key)[length..].IndexOfAny((byte)'/', (byte)':') is >= 0 and var index ? length + index + 1 : 0;

    private static ReadOnlySpan<byte> Start(ReadOnlySpan<byte> key) => key[..Math.Min(key.Length, MaxKeyBytes)];

    private static int WordOf(ulong hash, int bytes) =>
        (int)((uint)(hash >> 32) % (uint)(bytes / sizeof(ulong))) * sizeof(ulong);

    // A shift uses only the lowest six bits of its count.
    private static ulong BitsOf(ulong hash) =>
        1UL << (int)hash | 1UL << (int)(hash >> 6) | 1UL << (int)(hash >> 12) | 1UL << (int)(hash >> 18);
}
