using System.Net;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;
using RecoverKV.Host;
using RecoverKV.Host.Certificates;
using RecoverKV.Server.Original;
using RecoverKV.Specs.Host.Original;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Configuration;

/// <summary>Starts every configuration file in the repository. Only addresses, ports and paths are changed.</summary>
public sealed class ShippedConfigurationsSpec
{
    private const string Docker = "docker/node.conf", Packaged = "packaging/node.conf";

    // The file of each node, and whether gRPC is switched on as the file's comments describe.
    private static readonly Dictionary<string, (string[] Files, bool Grpc)> Clusters = new()
    {
        ["defaults"] = (["hocon/reference.conf"], false),
        ["single"] = (["hocon/single-node.conf"], false),
        ["local"] = (["hocon/local-node1.conf", "hocon/local-node2.conf", "hocon/local-node3.conf"], false),
        ["docker"] = ([Docker, Docker, Docker], false),
        ["docker with gRPC"] = ([Docker, Docker, Docker], true),
        ["package"] = ([Packaged, Packaged, Packaged], false),
    };

    public static TheoryData<string> Names => [.. Clusters.Keys];

    [Fact]
    public void Every_shipped_file_is_covered() => Assert.Equal(
        Clusters.Values.SelectMany(c => c.Files).Distinct().Order(StringComparer.Ordinal),
        new[] { "docker", "hocon", "packaging" }
            .SelectMany(d => Directory.GetFiles(InRepository(d), "*.conf").Select(f => $"{d}/{Path.GetFileName(f)}"))
            .Order(StringComparer.Ordinal));

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_cluster_forms_and_serves(string name)
    {
        var (files, grpc) = Clusters[name];
        await using var nodes = new RunningNodes();
        var certificates = CertificateFolder.Open(nodes.Folder.File("certs"));
        foreach (var user in (string[])["admin", "app"]) certificates.MakeClient(user, days: 30);
        var ports = Array.ConvertAll(files, _ => Ports.Next());
        var members = string.Join(", ", ports.Select((port, i) => $"\"node{i + 1}@127.0.0.1:{port}\""));
        NodeSettings settings = null!;
        foreach (var (i, file) in files.Index())
        {
            var node = $"node{i + 1}";
            certificates.MakeNode(node, [], days: 30);
            List<string> changes =
            [
                $"members=[{members}]", "bind.host=127.0.0.1", "grpc.host=localhost",
                $"grpc.port={Ports.Next()}", $"data={nodes.Folder.File(node)}",
                $"tls.authority={certificates.Authority}", $"tls.certificate={certificates.Certificate(node)}",
                $"tls.key={certificates.Key(node)}",
            ];
            // The other files name their node themselves.
            if (name is not ("single" or "local")) changes.Add($"node={node}");
            if (file == Docker) changes.Add("tls.mode=off");
            if (grpc) changes.Add("grpc.enabled=on");
            settings = NodeConfig.Load(InRepository(file), [.. changes.Select(c => $"recoverkv.{c}")]);
            // As a node's own file, the reference sets `lease`, which turns the quick fail-over off.
            var options = settings.ProtocolOptions(Guid.Empty, run: 1, seed: 1);
            Assert.Equal(name == "defaults", options is { HasLongLeases: true } or { DropAfter.Ticks: 0 });
            if (name is "single" or "local")
                Assert.Equal((true, 14071 + i), (settings.ActorApi.Enabled, settings.ActorApi.Port));
            await nodes.StartAsync(settings);
        }

        await using var client = await RunningNodes.ConnectAsync(
            ports, settings.Tls.On ? certificates.ClientOptions("admin") : null);
        await client.PutAsync("key", "value");
        await RunningNodes.UntilAsync(client, n => n.Mode == NodeMode.Alive);
        Assert.Equal("value", (await client.GetAsync("key")).Text);
        if (name == "package")
        {
            await using var app = await RunningNodes.ConnectAsync(ports, certificates.ClientOptions("app"));
            await Assert.ThrowsAnyAsync<RecoverKV.Client.NotDoneException>(() => app.GetAsync("key"));
            Assert.True(await client.IsAuthEnabledAsync());
        }

        if (!grpc) return;
        using var original = new OriginalClient(settings.Grpc.Port);
        Assert.Equal(Answer.Ok(0), await original.InitAsync("localhost:50051", "localhost:50052", "localhost:50053"));
        Assert.Equal(Answer.Ok(0, "value"), await original.GetAsync("key"));
    }

    // The clusters above stay on loopback, so they do not use this address.
    [Theory]
    [InlineData(null, "0.0.0.0")]
    [InlineData("recoverkv.grpc.host=::", "::")]
    public async Task The_gRPC_endpoint_of_the_container_takes_all_interfaces(string? change, string address)
    {
        string[] changes =
        [
            "recoverkv.node=node1", "recoverkv.tls.mode=off", $"recoverkv.secret={Neighbours.Secret}",
            "recoverkv.grpc.enabled=on",
        ];
        var settings = NodeConfig.Load(InRepository(Docker), change is null ? changes : [.. changes, change]);
        var options = NodeEndpoint.OptionsOf(settings, _ => { });
        Assert.Equal([IPAddress.Parse(address)], await ListenAddresses.OfAsync(options.Host, options.Resolver));
    }

    private static string InRepository(string path) => Path.Combine(Repository.Root, path);
}
