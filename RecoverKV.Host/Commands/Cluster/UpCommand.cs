using System.CommandLine;
using System.Security.Cryptography;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.LocalCluster;
using RecoverKV.Server.Original;
using RecoverKV.Server.Testing;

namespace RecoverKV.Host.Commands;

/// <summary>
/// <c>up [--nodes N] [--data DIR] [--port N] [--fresh] [--tls] [--grpc-port N] [--no-grpc] [--actor-port N]
/// [--no-actors] [--etcd-port N] [--no-etcd] [--http-port N] [--no-http] [--json] [--spares N]</c>
/// </summary>
internal static class UpCommand
{
    /// <summary>The gRPC endpoint of the original has 50050 and above; these are far from them.</summary>
    private const int DefaultPort = Contacts.DefaultPort;

    /// <summary>With <c>--port 0</c>, the nodes and each of their APIs get a run of this many free ports, which leaves
    /// some for nodes that are added.</summary>
    private const int Run = 10;

    public static Command Create(Terminal terminal)
    {
        var nodes = Arguments.Number("--nodes", 3, 1, 9,
            "The number of nodes. Later runs need the same number, unless the membership has changed. While `up` runs, "
            + "`member add node4 127.0.0.1:4054` starts another node, and `member remove node4` stops it.");
        var spares = Arguments.Number("--spares", 0, 0, Run - 1,
            "The number of further nodes, which host key spaces but are not members of the default space.");
        var data = Arguments.NeverEmpty(new Option<string>("--data")
        {
            Description = "The data directory. Each node has a subdirectory in it.",
            HelpName = "DIR",
            DefaultValueFactory = _ => "data",
        });
        var port = Arguments.Number(
            "--port", DefaultPort, 0, 65_000,
            "The loopback port of node1. The other nodes use the following ports. With 0, the nodes and all their APIs "
            + "get free ports, and the data is in a temporary directory unless you set --data.");
        var fresh = new Option<bool>("--fresh")
        {
            Description = "Delete the existing node data in --data and start empty.",
        };
        var dryRun = Arguments.Flag("--dry-run", "List the directories that --fresh would delete, and exit.");
        var chaos = new Option<bool>("--chaos") { Description = "Allow fault injection with `stop` and `partition`." };
        var tls = new Option<bool>("--tls")
        {
            Description = "Use TLS, with certificates generated in DIR/tls. The client options are printed at startup. "
                + "For clients of the original RecoverKV, which have no TLS, add --set recoverkv.grpc.tls=off.",
        };
        var grpcPort = Arguments.Number(
            "--grpc-port", GrpcOptions.DefaultPort, 0, 65_535,
            "The localhost port of the gRPC endpoint for clients of the original RecoverKV; 0 disables it. With a "
            + "custom nonzero --port, the endpoint is disabled unless you set this option.");
        var noGrpc = new Option<bool>("--no-grpc") { Description = "Disable the gRPC endpoint." };
        var actorPort = Arguments.Number(
            "--actor-port", ActorApiSettings.DefaultPort, 0, 65_000,
            "The loopback port of node1's remote actor API for Akka.NET programs; 0 disables it. The other nodes use "
            + "the following ports. With a custom nonzero --port, the API is disabled unless you set this option.");
        var noActors = new Option<bool>("--no-actors") { Description = "Disable the remote actor API." };
        var etcdPort = Arguments.Number(
            "--etcd-port", EtcdSettings.DefaultPort, 0, 65_000,
            "The loopback port of node1's etcd API; 0 disables it. The other nodes use the following ports. By "
            + "default, the nodes use 2379, 22379, 32379, 32380 and so on. With a custom nonzero --port, the API is "
            + "disabled unless you set this option.");
        var noEtcd = new Option<bool>("--no-etcd") { Description = "Disable the etcd API." };
        var httpPort = Arguments.Number(
            "--http-port", HttpSettings.DefaultPort, 0, 65_000,
            "The loopback port of node1's console, metrics and probes; 0 disables it. The other nodes use the "
            + "following ports. With a custom nonzero --port, it is disabled unless you set this option.");
        var noHttp = new Option<bool>("--no-http") { Description = "Disable the console, metrics and probes." };
        var json = Arguments.Flag(
            "--json",
            "Print the addresses as one line of JSON when the cluster is ready. All other output goes to standard "
            + "error.");
        var settings = SettingsOption.Create();
        var command = new Command("up", "Run a local cluster (the default command)")
        {
            nodes, spares, data, port, fresh, dryRun, chaos, tls, grpcPort, noGrpc, actorPort, noActors, etcdPort,
            noEtcd, httpPort, noHttp, json, settings,
        };
        command.SetAction(async (parsed, _) =>
        {
            if (parsed.GetValue(nodes) + parsed.GetValue(spares) > Run)
                throw new UsageException($"--nodes and --spares must add up to at most {Run}");
            if (parsed.GetValue(dryRun) && (!parsed.GetValue(fresh) || parsed.GetValue(json)))
                throw new UsageException("--dry-run requires --fresh, and cannot be used with --json");
            OpenFileLimit.CheckForNode();
            using var free = parsed.GetValue(port) == 0 ? new PortReservation(4 * Run + 1) : null;
            var temporary =
                free is null || IsGiven(parsed, data) ? null : Directory.CreateTempSubdirectory("recoverkv-");
            try
            {
                return await RunAsync(parsed, free, temporary?.FullName ?? parsed.GetRequiredValue(data));
            }
            finally
            {
                if (temporary is { Exists: true }) temporary.Delete(recursive: true);
            }
        });
        return command;

        Task<int> RunAsync(ParseResult parsed, PortReservation? free, string directory)
        {
            // Several clusters side by side differ in --port; only one of them can have the default port of an API.
            int ApiPort(Option<int> api, Option<bool> disable, int run) => parsed.GetValue(disable) ? 0
                : IsGiven(parsed, api) || parsed.GetValue(port) == DefaultPort ? parsed.GetValue(api)
                : free?.First + run * Run ?? 0;

            var endpoint = ApiPort(grpcPort, noGrpc, 4);
            var options = new LocalClusterOptions
            {
                Nodes = parsed.GetValue(nodes),
                Spares = parsed.GetValue(spares),
                Data = directory,
                Port = free?.First ?? parsed.GetValue(port),
                Fresh = parsed.GetValue(fresh),
                Json = parsed.GetValue(json),
                Chaos = parsed.GetValue(chaos),
                GrpcPort = endpoint,
                IsGrpcPortRequired = free is not null || IsGiven(parsed, grpcPort),
                ActorPort = ApiPort(actorPort, noActors, 3),
                IsActorPortRequired = free is not null || IsGiven(parsed, actorPort),
                EtcdPort = ApiPort(etcdPort, noEtcd, 1),
                IsEtcdPortRequired = free is not null || IsGiven(parsed, etcdPort),
                HttpPort = ApiPort(httpPort, noHttp, 2),
                IsHttpPortRequired = free is not null || IsGiven(parsed, httpPort),
                // For the endpoint's orders.
                ChaosSecret = endpoint > 0 ? RandomNumberGenerator.GetHexString(32) : "",
                Settings = parsed.GetValue(settings) ?? [],
            }.WithRecordedNodes();
            if (!Directory.Exists(Path.Combine(directory, "node1"))
                && BackupCommands.Run(() => Actors.Storage.EtcdDirectory.Objection(directory)) is { } why)
                throw new CommandFailedException(why);
            if (parsed.GetValue(dryRun))
            {
                foreach (var path in DataFolder.DeletedByFresh(options).Order(StringComparer.Ordinal))
                    terminal.Out.WriteLine($"would delete {path}");
                return Task.FromResult(ExitCode.Done);
            }

            var (wanted, current) = (parsed.GetValue(nodes), options.Plan());
            if (IsGiven(parsed, nodes) && wanted != current.Count)
                terminal.Error.WriteLine(
                    $"{Failures.Prefix}warning: ignoring --nodes {wanted}, because membership changes have left the "
                    + $"cluster with {string.Join(", ", current.Select(n => n.Id))}; use `recoverkv member` to add or "
                    + "remove nodes");
            if (Profile.Select(null) is { } profile)
                terminal.Error.WriteLine(
                    $"{Failures.Prefix}warning: commands go to the cluster of the profile {profile}; to reach this "
                    + $"one, set {Profile.Variable}={Profile.None}");
            return Runner.RunAsync(terminal, parsed.GetValue(tls) ? options.WithTls() : options);
        }
    }

    private static bool IsGiven(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };
}
