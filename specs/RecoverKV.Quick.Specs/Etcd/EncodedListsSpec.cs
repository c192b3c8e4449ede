using CsCheck;
using Google.Protobuf;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Kv;
using RecoverKV.Server.Etcd.Watches;
using RecoverKV.Server.Web;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Etcd;

/// <summary>Keys and events that are encoded from their records give what the generated messages give.</summary>
public sealed class EncodedListsSpec
{
    private static readonly Gen<long> Numbers = OneOf(0L, 1, 127, 128, 1L << 40, long.MaxValue, -1);
    private static readonly Gen<int> Lengths = OneOf(1, 1, 1, 100, 100, 127, 128, 1024, 1025, 40_000);

    private static readonly Gen<ScanItem> Items = Gen.Select(
        Lengths, Lengths, Numbers.Array[4],
        (key, value, n) => new ScanItem(new Key(Bytes(key)), Bytes(value - 1), 1, new(n[0], n[1], n[2], n[3])));

    [Fact]
    public void Keys_are_the_same() => Items.Array[0, 40].Array[0, 4].Sample(pages =>
    {
        var keys = new KeyList();
        foreach (var page in pages) keys.AddRange(page);
        var messages = pages.SelectMany(page => page).Select(item => Responses.KeyValue(item.ToKeyValue()));

        AssertSame(
            new Api.RangeResponse { Header = new() { Revision = 3 }, Kvs = { messages }, More = true, Count = 9 },
            new Api.RangeResponse { Header = new() { Revision = 3 }, Keys = keys, More = true, Count = 9 });
    });

    [Fact]
    public void Events_are_the_same() => Gen.Select(Items, Items, Gen.Bool).Array[1, 60].Sample(changes =>
    {
        var (events, expected) = (new EventList(), new Api.WatchResponse { WatchId = 4 });
        foreach (var (item, previous, hasPrevious) in changes)
        {
            events.Add(new WatchChange(item.ToKeyValue(), hasPrevious ? previous.ToKeyValue() : null));
            expected.Events.Add(new Api.Event
            {
                Type = item.Numbers.Version == 0 ? Api.Event.Types.EventType.Delete : Api.Event.Types.EventType.Put,
                Kv = Responses.KeyValue(item.ToKeyValue()),
                PrevKv = hasPrevious ? Responses.KeyValue(previous.ToKeyValue()) : null,
            });
        }

        AssertSame(expected, new Api.WatchResponse { WatchId = 4, Changes = events });
    });

    [Fact]
    public void A_long_list_is_encoded_without_an_object_for_each_key()
    {
        var keys = new KeyList();
        var page = Enumerable.Repeat(new ScanItem("key", Bytes(100), 1, new(1, 2, 3, 4)), 1000).ToArray();
        for (var i = 0; i < 100; i++) keys.AddRange(page);
        var before = GC.GetAllocatedBytesForCurrentThread();

        var size = Pieces.Binary(new Api.RangeResponse { Keys = keys }).Sum(piece => piece.Length);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, keys.Count);
        Assert.Equal(keys.Count * (2 + Responses.KeyValue(page[0].ToKeyValue()).CalculateSize()), size);
    }

    private static Gen<T> OneOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(i => values[i]);

    private static byte[] Bytes(int length) => [.. Enumerable.Range(length, length).Select(i => (byte)i)];

    private static void AssertSame(IMessage expected, IMessage direct)
    {
        byte[] bytes = [.. Pieces.Binary(direct).SelectMany(piece => piece.ToArray())];
        Assert.Equal(expected, expected.Descriptor.Parser.ParseFrom(bytes));
        Assert.Equal((expected.CalculateSize(), expected.CalculateSize()), (Pieces.SizeOf(direct), bytes.Length));
        Assert.Equal(string.Concat(GatewayJson.Of(expected)), string.Concat(GatewayJson.Of(direct)));
    }
}
