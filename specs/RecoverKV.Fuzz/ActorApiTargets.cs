using System.Runtime.Serialization;
using Google.Protobuf;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Akka.Store;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.ActorApi;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>The decoders of the remote actor API.</summary>
internal static class ActorApiTargets
{
    /// <summary>The public messages, so that a new one is fuzzed as well.</summary>
    public static IReadOnlyList<Type> MessageTypes { get; } =
    [
        .. typeof(StoreMessage).Assembly.GetExportedTypes()
            .Where(type => type.IsSubclassOf(typeof(StoreMessage)) && !type.IsAbstract).OrderBy(type => type.Name),
    ];

    public static IEnumerable<Target> All => [.. MessageTypes.Select(Message), Frame()];

    /// <summary>Makes a message with random values in all its properties.</summary>
    public static StoreMessage Arbitrary(Type type, Prng random)
    {
        var any = new Arbitrary(random);
        T Any<T>() => (T)any.Of(typeof(T));
        var message = type.Name switch
        {
            nameof(Put) => new Put(Any<Key>(), Any<Key>().Bytes.Span),
            nameof(CompareAndSet) => new CompareAndSet(Any<Key>(), Any<Key>().Bytes.Span, Any<long>()),
            nameof(GetRange) => new GetRange(Any<RangeQuery>()),
            nameof(Transact) => new Transact(Any<Transaction>()),
            nameof(WatchAck) => WatchAck.Instance with { },
            nameof(WatchCancel) => WatchCancel.Instance with { },
            _ => (StoreMessage)any.Of(type),
        };
        any.SetProperties(message);
        return message;
    }

    /// <summary>A request never throws, and what was decoded can be checked and encoded again.</summary>
    private static Target Message(Type type)
    {
        var isReply = type.IsSubclassOf(typeof(StoreReply));
        return new Target(
            $"actor message {type.Name}",
            random => Encode(Arbitrary(type, random)),
            bytes =>
            {
                var message = StoreSerializer.Decode(
                    bytes, isReply ? StoreSerializer.ReplyManifest : StoreSerializer.RequestManifest);
                if (message is StoreRequest request
                    && RequestCheck.Objection(request, Akka.Actor.ActorRefs.Nobody) is null)
                    RequestCheck.SizeOf(request);
                Encode(message);
            },
            e => isReply && e is SerializationException)
        {
            // Two bytes of a reply can stand for an empty key, which exists as Protobuf's object and as the API's, in
            // both directions. Only clients decode replies.
            PerByte = isReply ? 256 : 96,
            // A transaction of 4,096 empty conditions, the most that is decoded, and the copy that Transact makes.
            Fixed = 2 * 1024 * 1024,
        };
    }

    /// <summary>What the endpoint reads of a client's frames before Akka gets them.</summary>
    private static Target Frame() => new(
        "actor frame",
        random =>
        {
            var writer = new WireWriter();
            var instruction = writer.Begin(2);
            writer.Int(1, 1);
            var (handshake, origin) = (writer.Begin(2), writer.Begin(1));
            writer.String(1, "app");
            writer.String(2, "127.0.0.1");
            writer.Int(3, random.Below(65536));
            writer.End(origin);
            writer.End(handshake);
            writer.End(instruction);
            return random.Chance(0.5) ? Targets.EnvelopeOfAkka(random) : writer.ToArray();
        },
        bytes =>
        {
            // After the first frame, a handshake ends the association.
            if (RemoteFrames.Summarize(bytes).IsFarewell) RemoteFrames.OriginOf(bytes);
            else if (RemoteFrames.SenderOf(bytes) is not null) RemoteFrames.WithSender(bytes, "sender");
        },
        e => e is FormatException);

    private static byte[] Encode(StoreMessage message) =>
        message is StoreReply reply ? ReplyCodec.Encode(reply).ToByteArray()
        : RequestCodec.Encode(message).ToByteArray();
}
