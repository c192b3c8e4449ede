using System.Diagnostics.CodeAnalysis;
using System.Runtime.Serialization;
using Google.Protobuf;
using Hyperion;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Schema;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes control messages between replicas of the same version with Hyperion. Only the types on a fixed allowlist are
/// written or read, whichever type the input names.
/// </summary>
internal static class ControlCodec
{
    /// <summary>The message types. Their order is part of the wire format.</summary>
    private static readonly Type[] Messages =
    [
        Kept<Canvass>(), Kept<CanvassReply>(), Kept<RequestPromiseForm>(), Kept<PromiseForm>(), Kept<Refuse>(),
        Kept<Handover>(), Kept<Synchronize>(), Kept<Synchronized>(), Kept<InstallView>(), Kept<AcceptedView>(),
        Kept<ViewWanted>(), Kept<Leaving>(), Kept<TailLost>(),
    ];

    /// <summary>The types of the messages' fields.</summary>
    private static readonly Type[] Parts =
    [
        Kept<Epoch>(), Kept<Uid>(), Kept<NodeId>(), Kept<MemberId>(),
    ];

    private static readonly Type[] All = [.. Messages, .. Parts];

    private static readonly Serializer Hyperion = new(SerializerOptions.Default
        .WithKnownTypes(All)
        .WithSurrogates([Surrogate.Create<View, ViewForm>(ViewForm.Of, form => form.ToView())])
        .WithTypeFilter(new ClosedList([.. All, Kept<ViewForm>()])));

    private static readonly ControlNulls Nulls = new(All);

    /// <summary>Encodes a control message.</summary>
    public static byte[] Encode(PeerMessage message)
    {
        message = message switch
        {
            RequestPromise m => new RequestPromiseForm(m.Epoch, m.Handover),
            Promise m => new PromiseForm(m.Epoch, m.View, m.Contiguous, m.Committed),
            _ => message,
        };
        if (!Messages.Contains(message.GetType()))
            throw new SerializationException($"{message.GetType().Name} is not a control message.");
        using var stream = new MemoryStream();
        Hyperion.Serialize(message, stream);
        return stream.ToArray();
    }

    /// <summary>Decodes a control message.</summary>
    /// <exception cref="FormatException">The bytes are not a valid control message.</exception>
    public static PeerMessage Decode(ReadOnlyMemory<byte> bytes)
    {
        object? read;
        using var stream = new ControlStream(bytes);
        try
        {
            read = Hyperion.Deserialize(stream);
        }
        // Hyperion has no exception type for malformed input, and may throw any exception.
        catch (Exception e)
        {
            throw new FormatException($"Cannot decode a control message: {e.Message}", e);
        }

        if (stream.Position < stream.Length) throw new FormatException("A control message has trailing bytes.");
        if (read is not PeerMessage message || !Messages.Contains(message.GetType()))
            throw new FormatException($"{read?.GetType().Name ?? "null"} is not a control message.");
        var decoded = message switch
        {
            RequestPromiseForm m => new RequestPromise(m.Epoch, m.Handover),
            PromiseForm m => new Promise(m.Epoch, m.View, m.Contiguous, m.Committed),
            _ => message,
        };
        return Nulls.IsIn(message) ? throw new FormatException($"{decoded.GetType().Name} is incomplete.") : decoded;
    }

    /// <summary>
    /// Makes Hyperion generate its serializers now instead of on first use, where an election or a rejoining replica
    /// would wait about 200 ms for them. Safe to call while other threads encode or decode.
    /// </summary>
    internal static void Prepare()
    {
        foreach (var type in All) Hyperion.GetSerializerByType(type);
    }

    /// <summary>A type whose members the native program keeps, because Hyperion finds them by reflection.</summary>
    private static Type Kept<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.All)] T>() => typeof(T);

    // Hyperion writes every field, so these two fix the released ones. The others are in peer.proto.
    internal sealed record RequestPromiseForm(Epoch Epoch, Epoch Handover) : PeerMessage(Epoch);

    internal sealed record PromiseForm(Epoch Epoch, View View, Uid Contiguous, Uid Committed) : PeerMessage(Epoch);

    /// <summary>The surrogate of a view. It uses the journal's format, to which fields can be added.</summary>
    internal sealed class ViewForm
    {
        public byte[] Encoded { get; set; } = [];

        public static ViewForm Of(View view) => new() { Encoded = ViewCodec.ToProto(view).ToByteArray() };

        // An empty surrogate takes only three bytes of input, but would allocate a view many times that size.
        public View ToView() => Encoded is { Length: > 0 } bytes
            ? ViewCodec.FromProto(Schema.Disk.View.Parser.Parse(bytes))
            : throw new FormatException("A view is empty.");
    }

    /// <summary>
    /// The type allowlist. Hyperion passes the assembly-qualified name when it writes a type, and a shortened name when
    /// it reads one.
    /// </summary>
    private sealed class ClosedList(Type[] types) : ITypeFilter
    {
        private readonly HashSet<string> _names =
            [.. types.SelectMany(
                t => new[] { t.AssemblyQualifiedName!, $"{t.FullName}, {t.Assembly.GetName().Name}" })];

        public bool IsAllowed(string typeName) => _names.Contains(typeName);
    }
}
