using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Serialization;

public class WireTypesSpec
{
    [Fact]
    public void A_thread_does_not_keep_the_buffer_of_its_last_message_alive()
    {
        var buffer = Encode(512 * 1024);

        GC.Collect();

        Assert.False(buffer.IsAlive);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(0L)]
    [InlineData(1L << 40)]
    public void A_request_and_an_append_each_copy_a_value_once(long? expectedUid)
    {
        const int size = 100_000;
        WriteOperation[] put = [new(OperationKind.Put, new Key("key"u8.ToArray()), new byte[size], expectedUid)];
        var request = WriteRequestCodec.Create(1, 300, 0, put, returnPrevious: true);
        var append = new Append(new Epoch(1), new Batch(new Epoch(1), new Uid(200), [request]), new Uid(199));
        var header = new Header(new MemberId(new NodeId("a"), Guid.NewGuid()), new NodeId("b"), Guid.NewGuid(), 1);

        Assert.InRange(
            Allocated(() => WriteRequestCodec.Create(1, 300, 0, put, returnPrevious: true)), size, 1.5 * size);
        Assert.InRange(Allocated(() => PeerCodec.Encode(new PeerEnvelope(header, append))), size, 1.5 * size);
    }

    [Fact]
    public void Names_that_share_a_place_in_the_cache_are_kept_apart()
    {
        string[] names = ["", "n\u00f6de", new('x', 100), .. Enumerable.Range(0, 1000).Select(i => $"node{i}")];
        var writer = new WireWriter();
        foreach (var name in names) writer.AlwaysString(1, name);

        var reader = new WireReader(writer.Memory);
        foreach (var name in names)
        {
            reader.Next();
            Assert.Equal(name, reader.Name());
        }
    }

    private static double Allocated(Action action)
    {
        action();
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Encode(int bytes)
    {
        var writer = WireTypes.Writer();
        writer.Raw(new byte[bytes]);
        Assert.True(MemoryMarshal.TryGetArray(writer.Memory, out var written));
        return new WeakReference(written.Array);
    }
}
