using System.Text;
using static System.Buffers.Binary.BinaryPrimitives;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Writes the value with an index in its bucket, and gets its position in the file.</summary>
internal delegate void ValueWriter(int index, Span<byte> value, long position);

/// <summary>Writes a <see cref="Bolt"/> file from front to back. The meta pages come first, so the pages are laid out
/// from the sizes before any is written. Not thread-safe.</summary>
/// <param name="pageBytes">The size of a page.</param>
internal sealed class BoltWriter(int pageBytes = 4096)
{
    /// <summary>etcd's own files have later ones, because it creates its buckets in further transactions.</summary>
    public const ulong Transaction = 1;

    private const int FreeListPage = 2, MaxChildren = 112;

    private readonly List<(string Name, IEnumerable<Element> Items, ValueWriter? Values)> _buckets = [];
    private (long Root, long Pages)? _layout;
    private byte[] _node = [];
    private long _pages;

    // Null while the pages are only laid out.
    private Stream? _file;

    private readonly record struct Element(
        byte[] Key, int Length, byte[]? Value = null, int Flags = 0, long ChildOrIndex = 0)
    {
        public int Bytes => Bolt.ElementBytes + Key.Length + Length;
    }

    /// <summary>The length of the file. No bucket may be added afterwards.</summary>
    public long Length => Layout.Pages * pageBytes;

    private (long Root, long Pages) Layout => _layout ??= (WriteBuckets(null), _pages);

    /// <summary>Adds a bucket whose items are in memory, in any order.</summary>
    public void Add(string bucket, params IEnumerable<(byte[] Key, byte[] Value)> items) => _buckets.Add(
        (bucket, [.. Sorted(items.Select(one => new Element(one.Key, one.Value.Length, one.Value)))], null));

    /// <summary>Adds a bucket whose values are produced while the file is written.</summary>
    /// <param name="bucket">Its name.</param>
    /// <param name="items">The keys in ascending order, with the lengths of their values. It is enumerated twice.
    /// </param>
    /// <param name="values">Writes the values, in that order.</param>
    public void Add(string bucket, IEnumerable<(byte[] Key, int Length)> items, ValueWriter values) =>
        _buckets.Add((bucket, items.Select((one, i) => new Element(one.Key, one.Length, ChildOrIndex: i)), values));

    public void WriteTo(Stream file)
    {
        var (root, pages) = Layout;
        for (var page = 0; page < FreeListPage; page++)
        {
            var node = NewNode(page, Bolt.Meta, 0, pageBytes);
            new BoltMeta(pageBytes, root, FreeListPage, pages, (ulong)page).Write(node[Bolt.HeaderBytes..]);
            file.Write(node);
        }

        file.Write(NewNode(FreeListPage, Bolt.FreeList, 0, pageBytes));
        WriteBuckets(file);
    }

    private static IEnumerable<Element> Sorted(IEnumerable<Element> elements) =>
        elements.OrderBy(element => new Client.Key(element.Key));

    private int WholePages(int bytes) => (bytes + pageBytes - 1) / pageBytes * pageBytes;

    // Returns the root of the list of buckets.
    private long WriteBuckets(Stream? file)
    {
        (_file, _pages) = (file, FreeListPage + 1);
        return WriteTree(Sorted(_buckets.ConvertAll(bucket =>
        {
            var value = new byte[Bolt.BucketBytes];
            WriteInt64LittleEndian(value, WriteTree(bucket.Items, bucket.Values));
            return new Element(Encoding.UTF8.GetBytes(bucket.Name), value.Length, value, Bolt.BucketFlag);
        })));
    }

    private long WriteTree(IEnumerable<Element> items, ValueWriter? values = null)
    {
        var (level, leaf, bytes) = (new List<Element>(), new List<Element>(), Bolt.HeaderBytes);
        foreach (var item in items)
        {
            // A leaf grows by a page unless it is nearly full.
            if (bytes + item.Bytes > WholePages(bytes) && bytes >= 0.85 * WholePages(bytes))
            {
                level.Add(WriteNode(Bolt.Leaf, leaf, values));
                leaf.Clear();
                bytes = Bolt.HeaderBytes;
            }

            leaf.Add(item);
            bytes += item.Bytes;
        }

        level.Add(WriteNode(Bolt.Leaf, leaf, values));
        while (level.Count > 1) level = WriteBranches(level);
        return level[0].ChildOrIndex;
    }

    // The children are spread evenly, because bbolt needs at least two in each branch.
    private List<Element> WriteBranches(List<Element> children)
    {
        var count = (children.Count + MaxChildren - 1) / MaxChildren;
        return [.. Enumerable.Range(0, count).Select(i => WriteNode(Bolt.Branch, children[Start(i)..Start(i + 1)]))];

        int Start(long branch) => (int)(branch * children.Count / count);
    }

    // Returns the node's element in its parent.
    private Element WriteNode(ushort kind, List<Element> elements, ValueWriter? values = null)
    {
        var (page, bytes) = (_pages, WholePages(Bolt.HeaderBytes + elements.Sum(e => e.Bytes)));
        _pages += bytes / pageBytes;
        _file?.Write(Fill(NewNode(page, kind, elements.Count, bytes), page, kind, elements, values));
        return new Element(elements is [var first, ..] ? first.Key : [], 0, ChildOrIndex: page);
    }

    private Span<byte> Fill(Span<byte> node, long page, ushort kind, List<Element> elements, ValueWriter? values)
    {
        var (at, data) = (Bolt.HeaderBytes, Bolt.HeaderBytes + elements.Count * Bolt.ElementBytes);
        foreach (var (key, length, value, flags, child) in elements)
        {
            ReadOnlySpan<int> fields = kind == Bolt.Leaf
                ? [flags, data - at, key.Length, length]
                : [data - at, key.Length, (int)child, 0];
            for (var i = 0; i < fields.Length; i++, at += sizeof(int)) WriteInt32LittleEndian(node[at..], fields[i]);
            key.CopyTo(node[data..]);
            data += key.Length;
            value?.CopyTo(node[data..]);
            values?.Invoke((int)child, node.Slice(data, length), page * pageBytes + data);
            data += length;
        }

        return node;
    }

    private Span<byte> NewNode(long page, ushort kind, int elements, int bytes)
    {
        if (_node.Length < bytes) _node = new byte[bytes];
        var node = _node.AsSpan(0, bytes);
        node.Clear();
        WriteInt64LittleEndian(node, page);
        WriteUInt16LittleEndian(node[8..], kind);
        WriteUInt16LittleEndian(node[10..], (ushort)elements);
        WriteInt32LittleEndian(node[12..], bytes / pageBytes - 1);
        return node;
    }
}
