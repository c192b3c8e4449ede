using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Serialization;

/// <summary>The Akka.Persistence serializer for journal events; see <see cref="FactCodec"/>.</summary>
internal sealed class FactSerializer : SerializerWithStringManifest
{
    /// <summary>The serializer id. It is stored in every journal row, so it must never change.</summary>
    public const int Id = 4102;

    /// <summary>Called by Akka.</summary>
    public FactSerializer(ExtendedActorSystem system) : base(system) { }

    /// <inheritdoc/>
    public override int Identifier => Id;

    /// <inheritdoc/>
    public override string Manifest(object o) => FactCodec.Manifest(AsFact(o));

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => FactCodec.Encode(AsFact(obj));

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        try
        {
            return FactCodec.Decode(manifest, bytes);
        }
        catch (FormatException e)
        {
            throw new SerializationException(e.Message, e);
        }
    }

    private static Fact AsFact(object o) => o as Fact
        ?? throw new SerializationException($"{o.GetType().Name} is not a journal event.");
}
