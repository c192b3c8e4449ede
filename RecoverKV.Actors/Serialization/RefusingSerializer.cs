using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Rejects every message. It replaces the Akka serializers that instantiate any type that the sender names (JSON,
/// Protobuf by type name, remote deployment). <c>allow-unregistered-types = false</c> disables them only for sending,
/// because an incoming message selects its serializer by id.
/// </summary>
internal sealed class RefusingSerializer : SerializerWithStringManifest
{
    /// <summary>
    /// Called by Akka. <c>akka.actor.serialization-settings.NAME.id</c> is the id of the serializer to replace.
    /// </summary>
    public RefusingSerializer(ExtendedActorSystem system, Config settings) : base(system) =>
        Identifier = settings.GetInt("id");

    /// <inheritdoc/>
    public override int Identifier { get; }

    /// <inheritdoc/>
    public override string Manifest(object o) => throw Refusal(o);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => throw Refusal(obj);

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) =>
        throw new SerializationException($"Receiving messages of type {manifest} is not allowed.");

    private static SerializationException Refusal(object o) =>
        new($"Sending messages of type {o.GetType().FullName} is not allowed.");
}
