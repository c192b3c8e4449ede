using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Event;
using Akka.Serialization;
using Google.Protobuf;

namespace RecoverKV.Client.Akka.Serialization;

/// <summary>Serializes every <see cref="StoreMessage"/> by the schema in actors.proto.</summary>
/// <remarks>
/// A message that would exceed the frame size is replaced by a small one, so that the sender of the request gets a
/// typed reply where Akka.Remote would drop the message.
/// </remarks>
internal sealed class StoreSerializer : SerializerWithStringManifest
{
    internal const int Id = 4104;
    internal const string RequestManifest = "Q";
    internal const string ReplyManifest = "R";
    internal const string MaxRequestSetting = "recoverkv.client.max-request-size";
    private const string FrameSetting = "akka.remote.dot-netty.tcp.maximum-frame-size";
    private const string TransportSetting = "akka.remote.dot-netty.tcp.transport-class";

    private readonly long _maxMessageBytes;
    private readonly long _maxRequestBytes;

    /// <summary>Called by Akka.</summary>
    public StoreSerializer(ExtendedActorSystem system) : base(system)
    {
        var config = system.Settings.Config;
        _maxMessageBytes = (config.GetByteSize(FrameSetting, null) ?? long.MaxValue) - FrameSizes.Envelope;
        _maxRequestBytes = Math.Min(_maxMessageBytes, config.GetByteSize(MaxRequestSetting, null) ?? long.MaxValue);
        // With Akka's own transport, the application has connections of its own, and they share the setting.
        if (config.GetByteSize(FrameSetting, null) == FrameSizes.OfClients
            && config.GetString(TransportSetting, "").Contains(".DotNetty.", StringComparison.Ordinal))
        {
            system.Log.Warning(
                "RecoverKvStore.SerializerConfig has raised {0} to {1} bytes for all connections of this actor system. "
                + "Set it yourself, or use RecoverKvStore.RemoteProps, which needs no configuration.",
                FrameSetting, FrameSizes.OfClients);
        }
    }

    public override int Identifier => Id;

    public override string Manifest(object o) => o is StoreReply ? ReplyManifest : RequestManifest;

    public override byte[] ToBinary(object obj) => obj switch
    {
        StoreReply reply => Encode(reply),
        StoreMessage request => Encode(request),
        _ => throw new SerializationException($"{obj.GetType()} is not a message of the RecoverKV actor API."),
    };

    public override object FromBinary(byte[] bytes, string manifest) => Decode(bytes, manifest);

    /// <summary>Decodes a message. A request that cannot be decoded becomes an
    /// <see cref="UnreadableRequest"/>.</summary>
    /// <exception cref="SerializationException">The manifest is unknown, or a reply is malformed.</exception>
    internal static StoreMessage Decode(byte[] bytes, string manifest) => manifest switch
    {
        RequestManifest => RequestCodec.Decode(bytes),
        ReplyManifest => ReplyCodec.Decode(bytes),
        _ => throw new SerializationException("The message has an unknown manifest."),
    };

    /// <summary>Returns a small reply that says as much as it can of one that cannot be sent.</summary>
    internal static StoreReply Shorten(StoreReply reply, FailureReason reason, string why) => reply switch
    {
        // The write is committed, so its reply must not become a failure.
        Written written => written with { Previous = null, PreviousOmitted = true },
        ConditionFailed failed => failed with { Current = null, CurrentOmitted = true },
        Transacted transacted => transacted with { Outcomes = [], OutcomesOmitted = true },
        _ => new NotApplied(reason, why) { CorrelationId = reply.CorrelationId },
    };

    private byte[] Encode(StoreReply reply)
    {
        var bytes = ReplyCodec.Encode(reply).ToByteArray();
        if (bytes.Length <= _maxMessageBytes) return bytes;
        var why = $"The reply has {bytes.Length} bytes; at most {_maxMessageBytes} fit into a frame ({FrameSetting}).";
        return ReplyCodec.Encode(Shorten(reply, FailureReason.ReplyTooLarge, why)).ToByteArray();
    }

    private byte[] Encode(StoreMessage request)
    {
        var encoded = RequestCodec.Encode(request);
        var size = encoded.CalculateSize();
        if (size <= _maxRequestBytes) return encoded.ToByteArray();
        var setting = _maxRequestBytes == _maxMessageBytes ? FrameSetting : MaxRequestSetting;
        var refused = new UnreadableRequest(
            $"The request has {size} bytes; at most {_maxRequestBytes} are allowed by the sender's {setting}.");
        return RequestCodec.Encode(refused with { CorrelationId = request.CorrelationId }).ToByteArray();
    }
}
