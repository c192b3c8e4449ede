using System.Collections.Immutable;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Dispatch.SysMsg;
using Akka.Remote.Serialization;
using Akka.Serialization;
using Akka.Util;
using RecoverKV.Actors.Logs;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using DeathWatch = Akka.Dispatch.SysMsg.Watch;

namespace RecoverKV.Server.ActorApi;

/// <summary>
/// Takes the place of a serializer in the endpoint's actor system, and decides what it may deserialize: requests of the
/// API, actor selections, <see cref="Identify"/>, and the messages of death watch. Anything else becomes an
/// <see cref="UnreadableRequest"/> without being parsed.
/// </summary>
/// <remarks>
/// Akka's untrusted mode is not enough. It looks at a message only after deserializing it, with a JSON serializer that
/// builds any type, and it lets through system messages such as <c>Suspend</c>.
/// </remarks>
internal sealed class InboundGuard : SerializerWithStringManifest
{
    private const int NullId = 0, SelectionId = 6, MiscId = 16, PrimitiveId = 17, SystemId = 22;
    private const int SmallReplyBytes = 16 * 1024;

    private static readonly Dictionary<string, Type> DeathWatchTypes =
        new[] { typeof(DeathWatch), typeof(Unwatch), typeof(DeathWatchNotification) }
            .ToDictionary(type => type.TypeQualifiedName());

    // The serializer whose message contains the one that is being deserialized. Unlimited nesting would overflow the
    // stack.
    [ThreadStatic]
    private static int? t_enclosing;

    private readonly Serializer? _inner;
    private readonly ClientConnections _connections;

    private InboundGuard(ExtendedActorSystem system, int id, Serializer? inner) : base(system) =>
        (Identifier, _inner, _connections) = (id, inner, ClientConnections.Of(system));

    /// <inheritdoc/>
    public override int Identifier { get; }

    /// <summary>Returns a guard for every serializer that the system knows, under that serializer's name and
    /// id.</summary>
    public static ImmutableHashSet<SerializerDetails> ReplaceSerializers(ExtendedActorSystem system)
    {
        Dictionary<int, (string Name, Serializer Serializer)> used = new()
        {
            [StoreSerializer.Id] = ("recoverkv", new StoreSerializer(system)),
            [SelectionId] = ("akka-containers", new MessageContainerSerializer(system)),
            [MiscId] = ("akka-misc", new MiscMessageSerializer(system)),
            [SystemId] = ("akka-system-msg", new SystemMessageSerializer(system)),
            [PrimitiveId] = ("primitive", new PrimitiveSerializers(
                system, system.Settings.Config.GetConfig("akka.actor.serialization-settings.primitive"))),
        };
        var ids = system.Settings.Config.GetConfig("akka.actor.serialization-identifiers").AsEnumerable()
            .Select(entry => entry.Value.GetInt()).Append(NullId).Union(used.Keys);
        return [.. ids.Select(id => used.TryGetValue(id, out var known)
            ? SerializerDetails.Create(known.Name, new InboundGuard(system, id, known.Serializer), [])
            : SerializerDetails.Create($"refused-{id}", new InboundGuard(system, id, null), []))];
    }

    /// <inheritdoc/>
    public override string Manifest(object o) => Serialization.ManifestFor(_inner, o);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        var bytes = _inner?.ToBinary(obj) ?? throw new SerializationException($"Cannot serialize {obj.GetType()}.");
        // Watch events have their own flow control.
        if (bytes.Length <= SmallReplyBytes || obj is not StoreReply reply || reply is WatchEvents
            || !_connections.IsCongested)
            return bytes;
        return _inner.ToBinary(StoreSerializer.Shorten(
            reply, FailureReason.Busy, "The request was not answered: too many large replies are waiting to be sent."));
    }

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        var enclosing = t_enclosing;
        t_enclosing = Identifier;
        try
        {
            return Admit(bytes, manifest, enclosing) ?? Refuse($"serializer {Identifier}, manifest '{manifest}'");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Akka would drop the whole association if this was sent as a system message.
            return Refuse(e.Message);
        }
        finally
        {
            t_enclosing = enclosing;
        }
    }

    private object? Admit(byte[] bytes, string? manifest, int? enclosing) => (Identifier, enclosing) switch
    {
        (StoreSerializer.Id, null or SelectionId) when manifest == StoreSerializer.RequestManifest =>
            StoreSerializer.Decode(bytes, manifest),
        (SelectionId, null) when RemoteFrames.SelectionLength(bytes) <= FrameSizes.Envelope =>
            SpaceStores.Readdress((ActorSelectionMessage)_inner!.FromBinary(bytes, null)),
        _ when bytes.Length > FrameSizes.Envelope || manifest is null => null,
        // Identify, and the heartbeats of death watch.
        (MiscId, null or SelectionId) when manifest is "ID" or "RWHB" or "RWHR" => ByManifest(bytes, manifest),
        // A string or an integer as the id of an Identify.
        (PrimitiveId, MiscId) => ByManifest(bytes, manifest),
        (SystemId, null) when DeathWatchTypes.TryGetValue(manifest, out var type) =>
            IfAboutClient(_inner!.FromBinary(bytes, type)),
        _ => null,
    };

    private object ByManifest(byte[] bytes, string manifest) =>
        ((SerializerWithStringManifest)_inner!).FromBinary(bytes, manifest);

    /// <summary>A client speaks only for its own actors. The reported death of a guardian would end this
    /// system.</summary>
    private static object? IfAboutClient(object message) => message switch
    {
        DeathWatch { Watcher.IsLocal: false, Watchee.IsLocal: true } => message,
        Unwatch { Watcher.IsLocal: false, Watchee.IsLocal: true } => message,
        DeathWatchNotification { Actor: IInternalActorRef { IsLocal: false } } => message,
        _ => null,
    };

    private UnreadableRequest Refuse(string what)
    {
        _connections.Warnings.Add(
            LogEvents.ClientMessageDropped, $"Refused a message that is not part of the API ({what}).");
        return new UnreadableRequest(
            $"The message is not a request of the RecoverKV actor API (serializer {Identifier}). Check that the "
            + "sender's configuration includes RecoverKvStore.RemoteConfig or RecoverKvStore.SerializerConfig.");
    }
}
