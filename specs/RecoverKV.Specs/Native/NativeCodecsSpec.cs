using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using Akka.Cluster;
using Akka.Util;
using Google.Protobuf;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Contracts;
using RecoverKV.Fuzz;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Simulation;

namespace RecoverKV.Specs.Native;

/// <summary>Both programs decode and encode each kind of message, with the same result. The kinds are found by
/// reflection, so a new one is covered.</summary>
[Collection(nameof(BothPrograms))]
[Trait(Tier.Name, Tier.Slow)]
public sealed class NativeCodecsSpec(BothPrograms both)
{
    private readonly Prng _random = new(1);

    [NativeFact]
    public async Task Messages_between_replicas()
    {
        foreach (var message in Some<PeerMessage>())
        {
            var bytes = PeerCodec.Encode(new PeerEnvelope(Targets.SomeHeader(_random), message));
            await AcceptedAsync(bytes, "node", "message", $"{PeerSerializer.Id}", PeerCodec.Manifest(message));
        }
    }

    [NativeFact]
    public async Task A_control_message_with_a_forbidden_null_is_refused()
    {
        var message = (PeerMessage)RuntimeHelpers.GetUninitializedObject(typeof(InstallView));
        var data = Convert.ToBase64String(PeerCodec.Encode(new PeerEnvelope(Targets.SomeHeader(_random), message)));

        Assert.Equal("refused", await both.AskAsync("node", "message", $"{PeerSerializer.Id}", "c", data));
    }

    [NativeFact]
    public async Task The_committed_messages_and_catalogue()
    {
        var specs = Path.Combine(Repository.Root, "specs", "RecoverKV.Specs");
        var lines = Directory.GetFiles($"{specs}/Serialization", "peer-v*.txt").SelectMany(File.ReadLines).ToList();
        Assert.NotEmpty(lines);
        foreach (var fields in lines.Select(line => line.Split(' ')))
            await AcceptedAsync(Convert.FromHexString(fields[2]), "node", "message", $"{PeerSerializer.Id}", fields[1]);

        // After the header, a line has the whole catalogue, or a checksum and one change.
        var catalogues = Directory.GetFiles($"{specs}/Spaces", "catalogue-*");
        foreach (var line in catalogues.SelectMany(file => File.ReadLines(file).Skip(1)))
        {
            var catalogue = line[line.IndexOf('{', StringComparison.Ordinal)..];
            await AcceptedAsync(Encoding.UTF8.GetBytes($$"""{"delta":{{catalogue}}}"""), "response");
        }
    }

    [NativeFact]
    public async Task Journal_events()
    {
        foreach (var fact in Some<Fact>())
            await AcceptedAsync(
                FactCodec.Encode(fact), "space", "message", $"{FactSerializer.Id}", FactCodec.Manifest(fact));
    }

    [NativeFact]
    public async Task Messages_of_native_clients()
    {
        foreach (var message in Some<IClientMessage>())
            await AcceptedAsync(ClientCodec.Encode(message).ToArray(), "client", ClientCodec.ManifestOf(message));
    }

    [NativeFact]
    public async Task Messages_of_the_actor_API()
    {
        foreach (var type in ActorApiTargets.MessageTypes)
        {
            var message = ActorApiTargets.Arbitrary(type, _random);
            var (bytes, manifest) = message is StoreReply reply
                ? (ReplyCodec.Encode(reply).ToByteArray(), StoreSerializer.ReplyManifest)
                : (RequestCodec.Encode(message).ToByteArray(), StoreSerializer.RequestManifest);
            await AcceptedAsync(bytes, "api", "actor-api", manifest);
        }
    }

    [NativeFact]
    public async Task Calls_about_key_spaces()
    {
        var id = _random.Guid();
        var space = new SpaceRecord(id, "a", SpacePhase.Open, 1 << 24, ["n1"]) { Leaving = ["n2"], Planned = ["n3"] };
        var delta = new CatalogueDelta(id, 1, 2, [space, new NodeRecord("n1", "h:1", "z") { Role = NodeRole.Spare }]);
        var inspect = new NodeCall.Inspect(space, [1]);
        NodeCall[] calls =
        [
            new NodeCall.Sync(id, delta, true), new NodeCall.Announce("n"), inspect, new NodeCall.CompleteArchive(id),
            new NodeCall.Fetch(1), new NodeCall.Locate(id), new NodeCall.ListNodes(id), new NodeCall.HandOver(id, "n"),
            new NodeCall.Backup(id, [1]), new NodeCall.Upload(id, 1, [1]),
            new NodeCall.UploadEmpty(id), new NodeCall.ReadUsers(space with { FormerClusters = [id] }),
            new NodeCall.Prepare(id, 1, "ann", [1], true, "root") { Source = inspect, Reached = new(1, 2) },
        ];
        Assert.Empty(Targets.TypesOf<NodeCall>().Except(calls.Select(call => call.GetType())));
        foreach (var call in calls) await AcceptedAsync(NodeJson.Encode(call), "call");

        var (any, replica) = (new Arbitrary(_random), new ReplicaReport(id));
        any.SetProperties(replica);
        var orphan = (OrphanReport)any.Of(typeof(OrphanReport)) with { Space = space };
        var response = new NodeResponse("failed")
        {
            Report = new(2, "z", 9, 1, [1], [replica]) { Orphans = [orphan] },
            Delta = delta,
            Former = delta,
            Remains = new(1, [1], 3, 4, true, 5),
            Users = [Actors.State.AccessRecord.Of(new Actors.State.AccessSwitch(true, 2))],
            Service = Service.Full,
            Nodes = ["n1"],
            Data = [1],
        };
        await AcceptedAsync(NodeJson.Encode(response), "response");
    }

    [NativeFact]
    public async Task Gossip_and_the_other_messages_of_the_pool()
    {
        using var system = ActorSystem.Create("pool", """
            akka { loglevel = OFF, actor.provider = cluster, remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }
            """);
        var cluster = Cluster.Get(system);
        await cluster.JoinAsync(cluster.SelfAddress);
        object[] known =
        [
            cluster.SelfAddress, cluster.SelfUniqueAddress, ImmutableSortedSet.Create(cluster.SelfMember), 7L,
            ImmutableHashSet.Create("spare"), AppVersion.Create("1.2.3"),
        ];
        foreach (var manifest in PeerFilter.Words)
        {
            var message = Make(Type.GetType(manifest switch
            {
                "HB" => "Akka.Cluster.ClusterHeartbeatSender+Heartbeat, Akka.Cluster",
                "HBR" => "Akka.Cluster.ClusterHeartbeatSender+HeartbeatRsp, Akka.Cluster",
                _ => manifest,
            })!);
            var serializer = system.Serialization.FindSerializerFor(message);
            await AcceptedAsync(serializer.ToBinary(message), "pool", "message", $"{serializer.Identifier}", manifest);
        }

        // The messages are internal to Akka.
        object Make(Type type)
        {
            if (known.FirstOrDefault(type.IsInstanceOfType) is { } value) return value;
            if (type.GetMethod("Create", []) is { } create) return create.Invoke(null, [])!;
            var shortest = type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .MinBy(each => each.GetParameters().Length)!;
            return shortest.Invoke(
                [.. shortest.GetParameters().Select(each => each.IsOptional ? null : Make(each.ParameterType))]);
        }
    }

    private IEnumerable<T> Some<T>() => Targets.TypesOf<T>()
        .SelectMany(type => Enumerable.Repeat(type, 20)).Select(type => (T)new Arbitrary(_random).Of(type));

    private async Task AcceptedAsync(byte[] bytes, params string[] request)
    {
        var answer = await both.AskAsync([.. request, Convert.ToBase64String(bytes)]);
        Assert.False(answer is "refused" or "no system", $"{string.Join(' ', request)}: {answer}");
    }
}
