using System.Runtime.InteropServices;
using Google.Protobuf;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd.Kv;

/// <summary>The keys of a range, which refer to the replica's records. Not thread-safe.</summary>
internal sealed class KeyList : IEncodedList
{
    /// <summary>An array of so many keys is not a large object, which only a full garbage collection frees.</summary>
    public const int PageItems = 1024;

    private readonly List<ScanItem[]> _pages = [];

    public int Field => Api.RangeResponse.KvsFieldNumber;

    public int Count { get; private set; }

    public int Size { get; private set; }

    public IEnumerable<KeyValue> Items => Enumerable.Range(0, Count).Select(index => this[index].ToKeyValue());

    public IEnumerable<IMessage> Messages => Items.Select(Responses.KeyValue);

    private ref ScanItem this[int index] => ref _pages[index / PageItems][index % PageItems];

    public void AddRange(ReadOnlySpan<ScanItem> items)
    {
        while (!items.IsEmpty)
        {
            var at = Count % PageItems;
            var some = items[..Math.Min(items.Length, PageItems - at)];
            if (at == 0) _pages.Add(new ScanItem[Count == 0 ? some.Length : PageItems]);
            ref var page = ref CollectionsMarshal.AsSpan(_pages)[^1];
            if (page.Length < at + some.Length) Array.Resize(ref page, Math.Min(PageItems, 2 * (at + some.Length)));
            some.CopyTo(page.AsSpan(at));
            foreach (ref readonly var item in some) Size += KeyValueFormat.SizeOf(item);
            Count += some.Length;
            items = items[some.Length..];
        }
    }

    /// <summary>The first keys in the order of a query that does not sort by key.</summary>
    public KeyList Sorted(RangeQuery query, int limit)
    {
        var sorted = new KeyList();
        var order = query.Sorted(Enumerable.Range(0, Count), i => this[i].Value, i => this[i].Numbers);
        foreach (var i in order.Take(limit)) sorted.AddRange([query.KeysOnly ? this[i].WithValue(default) : this[i]]);
        return sorted;
    }

    public int Write(PieceWriter writer, int from)
    {
        for (; from < Count && !writer.IsFull; from++) KeyValueFormat.Write(writer, Field, this[from]);
        return from;
    }
}
