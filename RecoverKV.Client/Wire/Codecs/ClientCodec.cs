using System.Text;
using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>
/// The form of every <see cref="IClientMessage"/> on a client's connection: a frame is a byte with the length of the
/// manifest, the manifest, and the message in the schema of recoverkv.proto. What comes in is not trusted: malformed
/// bytes throw <see cref="FormatException"/>, a manifest that is not known gives an <see cref="UnknownMessage"/>.
/// Stateless.
/// </summary>
internal static class ClientCodec
{
    /// <summary>The longest manifest that is read.</summary>
    private const int MaxManifestLength = 16;

    // Membership requests about observers have their own manifest.
    private const string ObserverRequest = "MO";

    private static readonly Format[] Formats =
    [
        Row<ReadBatch>("RB", ReadsCodec.Encode, ReadsCodec.DecodeBatch),
        Row<ReadReplies>("RR", ReadsCodec.Encode, ReadsCodec.DecodeReplies),
        Row<WriteBatch>("WB", WritesCodec.Encode, WritesCodec.DecodeBatch),
        Row<WriteReplies>("WR", WritesCodec.Encode, WritesCodec.DecodeReplies),
        Row<ScanRequest>("CQ", ScanCodec.Encode, ScanCodec.DecodeRequest),
        Row<ScanReply>("CR", ScanCodec.Encode, ScanCodec.DecodeReply),
        Row<WatchRequest>("WQ", WatchesCodec.Encode, WatchesCodec.DecodeRequest),
        Row<CancelWatch>("WC", m => EncodeId(m.Id), bytes => new(DecodeId(bytes))),
        Row<WatchReplies>("WE", WatchesCodec.Encode, WatchesCodec.DecodeReplies),
        Row<LeaseRequest>("LQ", LeasesCodec.Encode, LeasesCodec.DecodeRequest),
        Row<LeaseReply>("LR", LeasesCodec.Encode, LeasesCodec.DecodeReply),
        Row<ClusterViewRequest>("VQ", m => EncodeId(m.Id), bytes => new(DecodeId(bytes))),
        Row<ClusterView>("VR", ClusterCodec.Encode, ClusterCodec.DecodeView),
        Row<NodeStatusRequest>("SQ", m => EncodeId(m.Id), bytes => new(DecodeId(bytes))),
        Row<NodeStatus>("SR", ClusterCodec.Encode, ClusterCodec.DecodeStatus),
        Row<StopNode>("AS", AdminCodec.Encode, AdminCodec.DecodeStop),
        Row<PartitionNode>("AP", AdminCodec.Encode, AdminCodec.DecodePartition),
        Row<CheckpointNode>("AC", AdminCodec.Encode, AdminCodec.DecodeCheckpoint),
        Row<BackupRequest>("BQ", AdminCodec.Encode, AdminCodec.DecodeBackupRequest),
        Row<BackupPart>("BR", AdminCodec.Encode, AdminCodec.DecodeBackupPart),
        Row<AdminReply>("AR", AdminCodec.Encode, AdminCodec.DecodeReply),
        Row<MembershipRequest>("MQ", MembershipCodec.Encode, MembershipCodec.DecodeRequest),
        Row<MembershipReply>("MR", MembershipCodec.Encode, MembershipCodec.DecodeReply),
        Row<PoolRequest>("PQ", m => EncodeId(m.Id, m.Body.Span), bytes => new(DecodeId(bytes), DecodeBody(bytes))),
        Row<PoolReply>("PR", m => EncodeId(m.Id, m.Body.Span), bytes => new(DecodeId(bytes), DecodeBody(bytes))),
        Row<AccessRequest>("UQ", AccessCodec.Encode, AccessCodec.DecodeRequest),
        Row<AccessReply>("UR", AccessCodec.Encode, AccessCodec.DecodeReply),
        Row<LoginRequest>("IQ", LoginCodec.Encode, LoginCodec.DecodeRequest),
        Row<LoginReply>("IR", LoginCodec.Encode, LoginCodec.DecodeReply),
        Row<Forwarded>("FM", ForwardingCodec.Encode, ForwardingCodec.Decode),
        Row<ForwardedWrites>("FW", ForwardingCodec.Encode, ForwardingCodec.DecodeWrites),
        Row<UnknownMessage>("U", m => EncodeManifest(m.Manifest), bytes => new(DecodeManifest(bytes))),
        Row<Unsupported>("N", m => EncodeManifest(m.Manifest), bytes => new(DecodeManifest(bytes))),
    ];

    private static readonly Dictionary<Type, Format> ByType = Formats.ToDictionary(format => format.Type);
    private static readonly Dictionary<string, Format> ByManifest = Formats.ToDictionary(format => format.Manifest);

    private sealed record Format(
        Type Type, string Manifest, Func<object, WireWriter> Encode, Func<ReadOnlyMemory<byte>, IClientMessage> Decode);

    internal static string ManifestOf(object message) =>
        message is MembershipRequest { Action: MembershipAction.AddObserver or MembershipAction.Promote }
            ? ObserverRequest
            : FormatOf(message).Manifest;

    /// <summary>The message without its manifest.</summary>
    internal static WireWriter Encode(object message) => FormatOf(message).Encode(message);

    /// <summary>Reads a message without its manifest. Keys and values are slices of <paramref name="bytes"/>.</summary>
    /// <exception cref="FormatException">The bytes are no such message.</exception>
    internal static IClientMessage Decode(string manifest, ReadOnlyMemory<byte> bytes) =>
        ByManifest.TryGetValue(manifest == ObserverRequest ? "MQ" : manifest, out var format)
            ? format.Decode(bytes)
            : new UnknownMessage(manifest);

    /// <summary>What stands before the message in its frame.</summary>
    internal static byte[] Head(object message)
    {
        var manifest = ManifestOf(message);
        return [(byte)manifest.Length, .. Encoding.ASCII.GetBytes(manifest)];
    }

    /// <summary>Reads a frame.</summary>
    /// <exception cref="FormatException">It is none, or the message in it is malformed.</exception>
    internal static IClientMessage Decode(byte[] frame)
    {
        if (frame.Length == 0 || frame[0] is 0 or > MaxManifestLength || frame.Length < 1 + frame[0])
            throw new FormatException("The frame is malformed: no manifest.");
        // Such a frame has many messages, whose limits add up.
        if (frame is [2, (byte)'F', (byte)'M' or (byte)'W', ..])
            throw new FormatException("Requests are forwarded only over the links between nodes.");
        var length = frame[0];
        return Decode(Encoding.ASCII.GetString(frame, 1, length), frame.AsMemory(1 + length));
    }

    private static Format Row<T>(string manifest, Func<T, WireWriter> encode, Func<ReadOnlyMemory<byte>, T> decode)
        where T : class, IClientMessage => new(typeof(T), manifest, message => encode((T)message), decode);

    private static Format FormatOf(object message) => ByType.TryGetValue(message.GetType(), out var format)
        ? format
        : throw new ArgumentException($"{message.GetType().Name} is not a client message.");

    // For the messages that have only an id, or an id and an opaque body.
    private static WireWriter EncodeId(long id, ReadOnlySpan<byte> body = default)
    {
        var writer = new WireWriter(body.Length + 32);
        writer.Int(1, id);
        writer.Bytes(2, body);
        return writer;
    }

    private static long DecodeId(ReadOnlyMemory<byte> encoded) => new WireMessage(encoded).Int(1);

    private static ReadOnlyMemory<byte> DecodeBody(ReadOnlyMemory<byte> encoded) => new WireMessage(encoded).Bytes(2);

    private static WireWriter EncodeManifest(string manifest)
    {
        var writer = new WireWriter(manifest.Length + 16);
        writer.String(1, manifest);
        return writer;
    }

    private static string DecodeManifest(ReadOnlyMemory<byte> encoded) => new WireMessage(encoded).String(1);
}
