using System.CommandLine;
using System.Security.Cryptography;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.LocalCluster;
using RecoverKV.Server.Grpc;

namespace RecoverKV.Host.Commands;

/// <summary>
/// <c>up [--nodes N] [--data DIR] [--fresh] [--tls] [--grpc-port N] [--no-grpc] [--actor-port N] [--no-actors]
/// [--etcd-port N] [--no-etcd] [--http-port N] [--no-http]</c>
/// </summary>
internal static class UpCommand
{
    /// <summary>The gRPC endpoint of the original has 50050 and above; these are far from them.</summary>
    private const int DefaultPort = Contacts.DefaultPort;

    public static Command Create(Terminal terminal)
    {
        var nodes = Arguments.Number("--nodes", 3, 1, 9,
            "The number of nodes of a new cluster. While `up` runs, `member add node4 127.0.0.1:4054` starts another "
            + "node, and `member remove node4` stops it.");
        var data = Arguments.NeverEmpty(new Option<string>("--data")
        {
            Description = "The data directory. Each node has a subdirectory in it.",
            HelpName = "DIR",
            DefaultValueFactory = _ => "data",
        });
        var port = Arguments.Number(
            "--port", DefaultPort, 1, 65_000, "The loopback port of node1. The other nodes use the following ports.");
        var fresh = new Option<bool>("--fresh")
        {
            Description = "Delete the existing node data in --data and start empty.",
        };
        var chaos = new Option<bool>("--chaos") { Description = "Allow fault injection with `stop` and `partition`." };
        var tls = new Option<bool>("--tls")
        {
            Description = "Use TLS, with certificates generated in DIR/tls. The client options are printed at startup. "
                + "The gRPC endpoint on localhost stays unencrypted.",
        };
        var grpcPort = Arguments.Number(
            "--grpc-port", GrpcOptions.DefaultPort, 0, 65_535,
            "The localhost port of the gRPC endpoint for clients of the original RecoverKV; 0 disables it. With a "
            + "non-default --port, the endpoint is disabled unless you set this option.");
        var noGrpc = new Option<bool>("--no-grpc") { Description = "Disable the gRPC endpoint." };
        var actorPort = Arguments.Number(
            "--actor-port", ActorApiSettings.DefaultPort, 0, 65_000,
            "The loopback port of node1's remote actor API for Akka.NET programs; 0 disables it. The other nodes use "
            + "the following ports. With a non-default --port, the API is disabled unless you set this option.");
        var noActors = new Option<bool>("--no-actors") { Description = "Disable the remote actor API." };
        var etcdPort = Arguments.Number(
            "--etcd-port", EtcdSettings.DefaultPort, 0, 65_000,
            "The loopback port of node1's etcd API; 0 disables it. The other nodes use the following ports. By "
            + "default, the first three nodes use 2379, 22379 and 32379. With a non-default --port, the API is "
            + "disabled unless you set this option.");
        var noEtcd = new Option<bool>("--no-etcd") { Description = "Disable the etcd API." };
        var httpPort = Arguments.Number(
            "--http-port", HttpSettings.DefaultPort, 0, 65_000,
            "The loopback port of node1's console, metrics and probes; 0 disables it. The other nodes use the "
            + "following ports. With a non-default --port, it is disabled unless you set this option.");
        var noHttp = new Option<bool>("--no-http") { Description = "Disable the console, metrics and probes." };
        var settings = SettingsOption.Create();
        var command = new Command("up", "Run a local cluster (the default command)")
        {
            nodes, data, port, fresh, chaos, tls, grpcPort, noGrpc, actorPort, noActors, etcdPort, noEtcd, httpPort,
            noHttp, settings,
        };
        command.SetAction((parsed, _) =>
        {
            var endpoint = EndpointPort(parsed, port, grpcPort, noGrpc);
            var options = new LocalClusterOptions
            {
                Nodes = parsed.GetValue(nodes),
                Data = parsed.GetRequiredValue(data),
                Port = parsed.GetValue(port),
                Fresh = parsed.GetValue(fresh),
                Chaos = parsed.GetValue(chaos),
                GrpcPort = endpoint,
                ActorPort = EndpointPort(parsed, port, actorPort, noActors),
                IsActorPortRequired = parsed.GetResult(actorPort) is { Implicit: false },
                EtcdPort = EndpointPort(parsed, port, etcdPort, noEtcd),
                IsEtcdPortRequired = parsed.GetResult(etcdPort) is { Implicit: false },
                HttpPort = EndpointPort(parsed, port, httpPort, noHttp),
                IsHttpPortRequired = parsed.GetResult(httpPort) is { Implicit: false },
                // For the endpoint's orders.
                ChaosSecret = endpoint > 0 ? RandomNumberGenerator.GetHexString(32) : "",
                Settings = parsed.GetValue(settings) ?? [],
            }.WithRecordedNodes();
            var (wanted, current) = (parsed.GetValue(nodes), options.Plan());
            if (parsed.GetResult(nodes) is { Implicit: false } && wanted != current.Count)
                terminal.Error.WriteLine(
                    $"{Failures.Prefix}warning: ignoring --nodes {wanted}, because membership changes have left the "
                    + $"cluster with {string.Join(", ", current.Select(n => n.Id))}; use `recoverkv member` to add or "
                    + "remove nodes");
            return Runner.RunAsync(terminal, parsed.GetValue(tls) ? options.WithTls() : options);
        });
        return command;
    }

    /// <summary>Several clusters side by side differ in --port; only one of them can have the endpoint.</summary>
    private static int EndpointPort(ParseResult parsed, Option<int> port, Option<int> endpoint, Option<bool> disable)
    {
        var given = parsed.GetResult(endpoint) is { Implicit: false };
        return parsed.GetValue(disable) || !given && parsed.GetValue(port) != DefaultPort
            ? 0
            : parsed.GetValue(endpoint);
    }
}
