using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RecoverKV.Actors.Serialization;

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

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Encode(int bytes)
    {
        var writer = WireTypes.Writer();
        writer.Raw(new byte[bytes]);
        Assert.True(MemoryMarshal.TryGetArray(writer.Memory, out var written));
        return new WeakReference(written.Array);
    }
}
