using System.Text;
using static System.Buffers.Binary.BinaryPrimitives;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Writes a <see cref="Bolt"/> file, one bucket after another. Not thread-safe.</summary>
/// <param name="file">An empty file.</param>
/// <param name="pageBytes">The size of a page.</param>
internal sealed class BoltWriter(Stream file, int pageBytes = 4096)
{
    /// <summary>etcd's own files have later ones, because it creates its buckets in further transactions.</summary>
    public const ulong Transaction = 1;

    private const int FreeListPage = 2, MaxChildren = 112;

    private readonly List<Element> _buckets = [];
    private byte[] _node = [];
    private long _pages = FreeListPage + 1;

    private readonly record struct Element(byte[] Key, int Length, byte[]? Value = null, int Flags = 0, long Child = 0)
    {
        public int Bytes => Bolt.ElementBytes + Key.Length + Length;
    }

    /// <summary>Adds a bucket whose items are in memory, in any order.</summary>
    public void Add(string bucket, params IEnumerable<(byte[] Key, byte[] Value)> items) =>
        AddBucket(bucket, WriteTree(Sorted(items.Select(one => new Element(one.Key, one.Value.Length, one.Value)))));

    /// <summary>Adds a bucket whose values the caller writes later.</summary>
    /// <param name="bucket">Its name.</param>
    /// <param name="items">The keys in ascending order, with the lengths of their values.</param>
    /// <param name="placed">Gets the position of each value in the file, in that order.</param>
    public void Reserve(string bucket, IEnumerable<(byte[] Key, int Length)> items, Action<long> placed) =>
        AddBucket(bucket, WriteTree(items.Select(item => new Element(item.Key, item.Length)), placed));

    /// <summary>Writes the list of buckets and the meta pages.</summary>
    public void Finish()
    {
        var root = WriteTree(Sorted(_buckets));
        file.Position = 0;
        for (var page = 0; page < FreeListPage; page++)
        {
            var node = NewNode(page, Bolt.Meta, 0, pageBytes);
            new BoltMeta(pageBytes, root, FreeListPage, _pages, (ulong)page).Write(node[Bolt.HeaderBytes..]);
            file.Write(node);
        }

        file.Write(NewNode(FreeListPage, Bolt.FreeList, 0, pageBytes));
    }

    private static IEnumerable<Element> Sorted(IEnumerable<Element> elements) =>
        elements.OrderBy(element => new Client.Key(element.Key));

    private int WholePages(int bytes) => (bytes + pageBytes - 1) / pageBytes * pageBytes;

    private void AddBucket(string name, long root)
    {
        var value = new byte[Bolt.BucketBytes];
        WriteInt64LittleEndian(value, root);
        _buckets.Add(new Element(Encoding.UTF8.GetBytes(name), value.Length, value, Bolt.BucketFlag));
    }

    private long WriteTree(IEnumerable<Element> items, Action<long>? placed = null)
    {
        var (level, leaf, bytes) = (new List<Element>(), new List<Element>(), Bolt.HeaderBytes);
        foreach (var item in items)
        {
            // A leaf grows by a page unless it is nearly full.
            if (bytes + item.Bytes > WholePages(bytes) && bytes >= 0.85 * WholePages(bytes))
            {
                level.Add(WriteNode(Bolt.Leaf, leaf, placed));
                leaf.Clear();
                bytes = Bolt.HeaderBytes;
            }

            leaf.Add(item);
            bytes += item.Bytes;
        }

        level.Add(WriteNode(Bolt.Leaf, leaf, placed));
        while (level.Count > 1) level = WriteBranches(level);
        return level[0].Child;
    }

    // The children are spread evenly, because bbolt needs at least two in each branch.
    private List<Element> WriteBranches(List<Element> children)
    {
        var count = (children.Count + MaxChildren - 1) / MaxChildren;
        return [.. Enumerable.Range(0, count).Select(i => WriteNode(Bolt.Branch, children[Start(i)..Start(i + 1)]))];

        int Start(long branch) => (int)(branch * children.Count / count);
    }

    // Returns the node's element in its parent.
    private Element WriteNode(ushort kind, List<Element> elements, Action<long>? placed = null)
    {
        var node = NewNode(_pages, kind, elements.Count, WholePages(Bolt.HeaderBytes + elements.Sum(e => e.Bytes)));
        var (page, at, data) = (_pages, Bolt.HeaderBytes, Bolt.HeaderBytes + elements.Count * Bolt.ElementBytes);
        foreach (var (key, length, value, flags, child) in elements)
        {
            ReadOnlySpan<int> fields = kind == Bolt.Leaf
                ? [flags, data - at, key.Length, length]
                : [data - at, key.Length, (int)child, 0];
            for (var i = 0; i < fields.Length; i++, at += sizeof(int)) WriteInt32LittleEndian(node[at..], fields[i]);
            key.CopyTo(node[data..]);
            data += key.Length;
            value?.CopyTo(node[data..]);
            placed?.Invoke(page * pageBytes + data);
            data += length;
        }

        file.Position = page * pageBytes;
        file.Write(node);
        _pages += node.Length / pageBytes;
        return new Element(elements is [var first, ..] ? first.Key : [], 0, Child: page);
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
