using Google.Protobuf;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Contracts;
using Body = RecoverKV.Client.Akka.Serialization.Proto.Request.BodyOneofCase;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>The requests of the actor port. Each client writes Akka.Remote's frames itself, because hundreds of actor
/// systems would take the machine's CPU time.</summary>
internal static class ActorFloods
{
    private static int s_lastSystem;

    public static IEnumerable<FloodedMethod> Methods() =>
        from body in Enum.GetValues<Body>().Except([Body.None])
        let request = RequestOf(body)
        select new FloodedMethod($"actor {body}", (flood, connection) => SocketFloods.CallAsync(
            flood, connection, flood.Ports.Actors, async (stream, reader) =>
            {
                var system = $"s{Interlocked.Increment(ref s_lastSystem)}";
                await SocketFloods.AskAsync(stream, reader, HandshakeOf(system), flood.End);
                var store = $"akka.tcp://recoverkv@127.0.0.1:{flood.Ports.Actors}/user/store";
                var sender = $"akka.tcp://{system}@127.0.0.1:1/user/client";
                return message => FrameOf(store, sender, request(connection, flood.LeaseOf(connection, message)));
            }));

    private static Func<int, long, StoreMessage> RequestOf(Body body) => body switch
    {
        Body.Put =>
            (caller, _) => new Put(FloodData.KeyOf(caller), FloodData.ValueOf(caller)) { ReturnPrevious = true },
        Body.Get => (caller, _) => new Get(FloodData.KeyOf(caller)),
        Body.Delete => (_, _) => new Delete("absent"),
        Body.CompareAndSet => (caller, _) => new CompareAndSet(FloodData.KeyOf(caller), FloodData.ValueOf(caller), 1),
        Body.CompareRevisionAndSet =>
            (caller, _) => CompareAndSet.AtRevision(FloodData.KeyOf(caller), FloodData.ValueOf(caller), 1),
        Body.GetRange => (_, _) => new GetRange(FloodData.Range),
        Body.Transact => (_, _) =>
            new Transact(new Transaction([], [Operation.Read(new RangeQuery { Range = FloodData.Range })], [])),
        Body.LeaseGrant => (_, _) => new LeaseGrant(TimeSpan.FromSeconds(2)),
        Body.LeaseKeepAlive => (_, lease) => new LeaseKeepAlive(lease),
        Body.LeaseRevoke => (_, _) => new LeaseRevoke(long.MaxValue),
        Body.LeaseTimeToLive => (_, lease) => new LeaseTimeToLive(lease),
        Body.OpenSession => (_, _) => new OpenSession(),
        Body.Watch => (_, _) => new Watch(FloodData.Range),
        Body.WatchAck => (_, _) => WatchAck.Instance,
        Body.WatchCancel => (_, _) => WatchCancel.Instance,
        Body.Unreadable => (_, _) => new UnreadableRequest("too large"),
        Body.NodeProbe => (_, _) => new NodeProbe(),
        _ => throw new ChaosException($"the heap check has no request for the actor API's {body}"),
    };

    // The numbers are the fields of Akka's WireFormats.proto.
    private static byte[] HandshakeOf(string system)
    {
        WireWriter origin = new(), instruction = new();
        origin.String(1, system);
        origin.String(2, "127.0.0.1");
        origin.Int(3, 1);
        origin.String(4, "tcp");
        instruction.Int(1, 1);
        instruction.Bytes(2, [.. Field(1, origin.Written), 0x11, .. BitConverter.GetBytes(1L)]);
        return Field(2, instruction.Written);
    }

    private static byte[] FrameOf(string recipient, string sender, StoreMessage message)
    {
        WireWriter payload = new(), envelope = new();
        payload.Bytes(1, RequestCodec.Encode(message).ToByteArray());
        payload.Int(2, StoreSerializer.Id);
        payload.String(3, StoreSerializer.RequestManifest);
        envelope.Bytes(1, Field(1, System.Text.Encoding.UTF8.GetBytes(recipient)));
        envelope.Bytes(2, payload.Written);
        envelope.Bytes(4, Field(1, System.Text.Encoding.UTF8.GetBytes(sender)));
        // It has no sequence number.
        return Field(1, Field(2, [.. envelope.Written, 0x29, .. BitConverter.GetBytes(-1L)]));
    }

    private static byte[] Field(int number, ReadOnlySpan<byte> bytes)
    {
        var writer = new WireWriter();
        writer.Bytes(number, bytes);
        return writer.ToArray();
    }
}
