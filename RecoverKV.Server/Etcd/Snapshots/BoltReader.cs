using System.Collections;
using System.Text;
using RecoverKV.Actors.Storage;
using static System.Buffers.Binary.BinaryPrimitives;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>A key and its value, which are valid until the next item is read.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="Offset">The value's position in the file.</param>
internal readonly record struct BoltItem(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Offset);

/// <summary>Reads each bucket of a <see cref="Bolt"/> file once. No byte belongs to two items, so any file takes linear
/// time. Damage is a <see cref="FormatException"/>. Not thread-safe.</summary>
internal sealed class BoltReader
{
    private const int MaxNodeBytes = 512 * 1024 * 1024, MaxBuckets = 1024;

    private readonly Stream _file;
    private readonly BitArray _visited;
    private readonly Dictionary<string, BoltItem> _buckets = [];
    private byte[] _node;
    private long _pagesRead;

    public BoltReader(Stream file)
    {
        _file = file;
        var first = ReadMeta(0);
        // Without the first page, the page size is that at which the second is found.
        var second = first is { PageBytes: var size }
            ? ReadMeta(size)
            : EtcdDatabase.PageSizes.Select(ReadMeta).FirstOrDefault(meta => meta is not null);
        Meta = (second?.Transaction > first?.Transaction ? second : first ?? second)
            ?? throw new FormatException("both meta pages are invalid");
        HasInvalidMeta = first is null || second is null;
        if (file.Length < Length) throw new FormatException($"it is cut off after {file.Length} of {Length} bytes");
        (_visited, _node) = (new BitArray((int)Meta.Pages), new byte[Meta.PageBytes]);
        foreach (var bucket in Ascending(Tree(Meta.Root)))
        {
            if (bucket.Value.Length < Bolt.BucketBytes || _buckets.Count == MaxBuckets)
                throw new FormatException("its list of buckets is invalid");
            _buckets[Encoding.UTF8.GetString(bucket.Key.Span)] = new(default, bucket.Value.ToArray(), bucket.Offset);
        }
    }

    public BoltMeta Meta { get; }

    /// <summary>Whether one meta page is invalid, as after a torn write. The other may be a transaction older.
    /// </summary>
    public bool HasInvalidMeta { get; }

    /// <summary>The bytes of all pages.</summary>
    public long Length => Meta.Pages * Meta.PageBytes;

    /// <summary>The share of the pages that have been read.</summary>
    public double Progress => (double)_pagesRead / Meta.Pages;

    /// <summary>Whether a bucket exists, and has no items.</summary>
    public bool HasEmpty(string bucket) => _buckets.ContainsKey(bucket) && !Items(bucket).Any();

    /// <summary>The items of a bucket, in the order of their keys.</summary>
    public IEnumerable<BoltItem> Items(string bucket) => !_buckets.TryGetValue(bucket, out var found)
        ? throw new FormatException($"it has no bucket \"{bucket}\"")
        : Ascending(ReadInt64LittleEndian(found.Value.Span) is not 0 and var root
            ? Tree(root)
            : Leaf(found.Value[Bolt.BucketBytes..], found.Offset + Bolt.BucketBytes));

    public void Read(long offset, Span<byte> bytes)
    {
        _file.Position = offset;
        if (_file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) < bytes.Length)
            throw new FormatException($"it is cut off after {_file.Length} bytes");
    }

    private static FormatException Invalid(long offset) => new($"the page at byte {offset} is invalid");

    private static int CountOf(ReadOnlySpan<byte> node, ushort kind, long offset) =>
        node.Length >= Bolt.HeaderBytes && ReadUInt16LittleEndian(node[8..]) == kind
        && ReadUInt16LittleEndian(node[10..]) is var count && (count > 0 || kind == Bolt.Leaf)
        && Bolt.HeaderBytes + count * Bolt.ElementBytes <= node.Length
            ? count
            : throw Invalid(offset);

    private static IEnumerable<BoltItem> Leaf(ReadOnlyMemory<byte> node, long offset)
    {
        var elementsEnd = Bolt.HeaderBytes + CountOf(node.Span, Bolt.Leaf, offset) * Bolt.ElementBytes;
        for (int at = Bolt.HeaderBytes, next = elementsEnd; at < elementsEnd; at += Bolt.ElementBytes)
        {
            var element = node.Span[at..];
            var (key, value) = (ReadInt32LittleEndian(element[8..]), ReadInt32LittleEndian(element[12..]));
            if (ReadInt32LittleEndian(element[4..]) != next - at || key <= 0 || value < 0
                || (long)next + key + value > node.Length)
                throw Invalid(offset);
            yield return new BoltItem(node.Slice(next, key), node.Slice(next + key, value), offset + next + key);
            next += key + value;
        }
    }

    private static IEnumerable<BoltItem> Ascending(IEnumerable<BoltItem> items)
    {
        byte[] last = [];
        foreach (var item in items)
        {
            if (item.Key.Span.SequenceCompareTo(last) <= 0)
                throw new FormatException($"its keys are out of order at byte {item.Offset}");
            if (last.Length != item.Key.Length) last = new byte[item.Key.Length];
            item.Key.CopyTo(last);
            yield return item;
        }
    }

    private BoltMeta? ReadMeta(int offset)
    {
        if (offset > 0 && _file.Length < offset + Bolt.HeaderBytes + BoltMeta.Length) return null;
        Span<byte> bytes = stackalloc byte[BoltMeta.Length];
        Read(offset + Bolt.HeaderBytes, bytes);
        return BoltMeta.Read(bytes) is { } meta && (offset == 0 || meta.PageBytes == offset) ? meta : null;
    }

    private IEnumerable<BoltItem> Tree(long root)
    {
        var pending = new Stack<long>([Visit(root)]);
        while (pending.TryPop(out var page))
        {
            var (node, offset) = (ReadNode(page), page * Meta.PageBytes);
            if (ReadUInt16LittleEndian(node.Span[8..]) == Bolt.Leaf)
            {
                foreach (var item in Leaf(node, offset)) yield return item;
                continue;
            }

            for (var i = CountOf(node.Span, Bolt.Branch, offset) - 1; i >= 0; i--)
                pending.Push(Visit(ReadInt64LittleEndian(node.Span[(Bolt.HeaderBytes + i * Bolt.ElementBytes + 8)..])));
        }
    }

    private ReadOnlyMemory<byte> ReadNode(long page)
    {
        var offset = page * Meta.PageBytes;
        Read(offset, _node.AsSpan(0, Meta.PageBytes));
        var pages = 1L + ReadUInt32LittleEndian(_node.AsSpan(12));
        if (ReadInt64LittleEndian(_node) != page || pages * Meta.PageBytes > MaxNodeBytes) throw Invalid(offset);
        for (var further = 1; further < pages; further++) Visit(page + further);
        var length = (int)pages * Meta.PageBytes;
        if (_node.Length < length) Array.Resize(ref _node, length);
        Read(offset + Meta.PageBytes, _node.AsSpan(Meta.PageBytes..length));
        _pagesRead += pages;
        return _node.AsMemory(0, length);
    }

    private long Visit(long page)
    {
        if (page < 2 || page >= Meta.Pages) throw new FormatException($"it refers to page {page}, which it lacks");
        if (_visited[(int)page]) throw new FormatException($"it refers to page {page} twice");
        _visited[(int)page] = true;
        return page;
    }
}
