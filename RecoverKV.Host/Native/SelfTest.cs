using System.Globalization;
using System.Runtime.Serialization;
using System.Text.Json;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Remote;
using RecoverKV.Actors.Collection;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Server;
using RecoverKV.Server.Spaces.Links;

namespace RecoverKV.Host.Native;

/// <summary>The hidden command <c>self-test</c>: a node that answers each line of standard input with one line. Specs
/// cannot load code into the native program, so this is how they reach its codecs and its rare paths.</summary>
internal sealed class SelfTest(RecoverKvServer server)
{
    /// <summary>Marks an answer. An actor system that has lost its logger writes to standard output too.</summary>
    public const string Prefix = "answer: ";

    public static Command Create(Terminal terminal)
    {
        var options = new NodeOptions();
        var command = new Command("self-test", "Run a node that takes test commands (internal)") { Hidden = true };
        command.With(options.All);
        command.SetAction(async (parsed, cancellation) =>
        {
            var settings = options.Load(parsed, terminal.Input);
            settings.Memory.ManageHeap();
            await using var server = await RecoverKvServer.StartAsync(settings, cancellation);
            using var input = new StreamReader(terminal.Input, leaveOpen: true);
            while (await input.ReadLineAsync(cancellation) is { } line)
                terminal.Out.WriteLine(Prefix + await new SelfTest(server).AnswerAsync(line.Split('\t')));
        });
        return command;
    }

    private async Task<string> AnswerAsync(string[] request) => request switch
    {
        ["state"] => server.Completion.Exception?.InnerException?.Message ?? "running",
        ["heap-limit"] => $"{GarbageCollector.HeapLimit}",
        ["type", var name] => NamedTypes.Describe(name),
        ["lack", var what] => MissingCode.Provoke(what),
        ["call", var data] => Recode(data, bytes => NodeJson.Encode(NodeJson.Decode<NodeCall>(bytes))),
        ["response", var data] => Recode(data, bytes => NodeJson.Encode(NodeJson.Decode<NodeResponse>(bytes))),
        ["client", var manifest, var data] =>
            Recode(data, bytes => ClientCodec.Encode(ClientCodec.Decode(manifest, bytes)).Written.ToArray()),
        _ => await SystemAsync(request[0]) is ExtendedActorSystem system ? Answer(system, request[1..]) : "no system",
    };

    private async Task<ActorSystem?> SystemAsync(string name) => name switch
    {
        "node" => server.Store.Current?.System,
        "pool" => server.Store.Current?.Pool?.Membership.System?.Cluster.System,
        "space" => server.Spaces.Host.All.FirstOrDefault(space => space.Id != Guid.Empty)?.Store.Current?.System,
        "api" when server.ActorApi is { } api => (await api.SystemAsync()).System,
        _ => null,
    };

    private static string Answer(ExtendedActorSystem system, string[] request)
    {
        var actors = Below(system.Provider.RootGuardian);
        switch (request)
        {
            case ["uid"]:
                return $"{AddressUidExtension.Uid(system)}";
            case ["types"]:
                return string.Join('\t', NamedTypes.In(system.Settings.Config.Root).Select(type => type.Name));
            case ["actors"]:
                return string.Join('\t', actors.Select(PathOf));
            case ["crash", var path]:
                if (actors.FirstOrDefault(each => PathOf(each) == path) is not { } actor) return "no actor";
                new Task(() => ActorTaskScheduler.RunTask(Crash)).Start(actor.TaskScheduler);
                return "done";
            case ["quarantine", var address, var uid]:
                ((IRemoteActorRefProvider)system.Provider).Quarantine(Address.Parse(address), Number(uid));
                return "done";
            case ["down", var address]:
                Akka.Cluster.Cluster.Get(system).Down(Address.Parse(address));
                return "done";
            case ["actor-api", var manifest, var data]:
                var store = new StoreSerializer(system);
                return Recode(data, bytes => store.ToBinary(store.FromBinary(bytes, manifest)));
            case ["message", var serializer, var manifest, var data]:
                var codecs = system.Serialization;
                return Recode(data, bytes => codecs.Serialize(codecs.Deserialize(bytes, Number(serializer), manifest)));
            default:
                throw new UsageException("self-test is internal; use `node` instead");
        }
    }

    private static void Crash() => throw new InvalidOperationException("The self-test has crashed this actor.");

    private static IEnumerable<ActorCell> Below(IActorRef parent) =>
        parent is ActorRefWithCell { Underlying: ActorCell cell }
            ? cell.GetChildren().SelectMany(Below).Append(cell)
            : [];

    private static string PathOf(ActorCell actor) => actor.Self.Path.ToStringWithoutAddress();

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static string Recode(string data, Func<byte[], byte[]> recode)
    {
        try
        {
            return Convert.ToBase64String(recode(Convert.FromBase64String(data)));
        }
        catch (Exception e) when (e is FormatException or SerializationException or JsonException)
        {
            return "refused";
        }
    }
}
