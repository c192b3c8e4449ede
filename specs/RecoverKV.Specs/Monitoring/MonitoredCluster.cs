using RecoverKV.Client;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Monitoring;

/// <summary>Three node processes with every front and the HTTP port. No client is connected unless a spec connects
/// one.</summary>
public sealed class MonitoredCluster : IAsyncLifetime
{
    private static readonly string[] Names = ["a", "b", "c"];

    private readonly TemporaryFolder _folder = new();
    private readonly int[] _ports = Ports.Take(15);

    internal TestCertificates? Certificates { get; init; }

    /// <summary>Further settings of all nodes.</summary>
    internal string Settings { get; init; } = "";

    /// <summary>Whether the nodes serve a space's etcd port and the two after it.</summary>
    internal bool HasSpacePorts { get; init; }

    /// <summary>Runs for each node before its first start.</summary>
    internal Action<MonitoredNode>? Prepare { get; init; }

    internal MonitoredNode[] Nodes { get; private set; } = [];

    internal HttpPort[] Http { get; private set; } = [];

    internal int[] EtcdPorts => _ports[6..9];

    internal int[] ActorPorts => _ports[9..12];

    internal int[] GrpcPorts => _ports[12..];

    public async Task InitializeAsync()
    {
        var members = string.Join(", ", Names.Select((name, i) => $"\"{name}@127.0.0.1:{_ports[i]}\""));
        // With these timeouts, a busy machine causes no election that would disturb the counts. Nor does a member
        // miss the resend interval in which it must join: after two misses, it stays out for ten silence limits.
        Nodes = [.. Names.Select((name, i) => new MonitoredNode(_folder, name, $$"""
            members = [{{members}}]
            lease = 3s, silence-limit = 10s, campaign-timeout = 5s, resend-interval = 1s, tolerated-delay = 1s
            http { enabled = on, port = {{_ports[3 + i]}} }
            etcd { enabled = on, port = {{EtcdPorts[i]}}, space-port-offset = {{(HasSpacePorts ? i : 0)}} }
            actors { enabled = on, port = {{ActorPorts[i]}} }
            grpc { enabled = on, port = {{GrpcPorts[i]}} }
            {{Certificates?.Settings(name)}}
            {{Settings}}
            """))];
        Http = [.. _ports[3..6].Select(p => new HttpPort(p, Certificates?.Own.Authority, Certificates?["client"]))];
        foreach (var node in Nodes) Prepare?.Invoke(node);
        foreach (var node in Nodes) node.Start();
        await UntilReadyAsync();
    }

    internal string AddressOf(int node) => $"127.0.0.1:{_ports[node]}";

    internal Task UntilReadyAsync() => Task.WhenAll(Http.Select(http => http.UntilReadyAsync()));

    internal Task<RecoverKvClient> ConnectAsync() =>
        RunningNodes.ConnectAsync(_ports[..3], Certificates?.Own.ClientOptions("client"));

    internal Task<Scrape[]> ScrapeAsync() => Task.WhenAll(Http.Select(http => http.ScrapeAsync()));

    /// <summary>The index of the sequencer and that of a follower, once all nodes are ready and in-sync.</summary>
    internal async Task<(int Sequencer, int Follower)> RolesAsync()
    {
        await UntilReadyAsync();
        var scrapes = await Poll.UntilAsync(
            ScrapeAsync, all => all.Sum(s => s["is_sequencer"]) == 1 && all.All(s => s["members_in_sync"] == 3));
        var sequencer = Array.FindIndex(scrapes, scrape => scrape["is_sequencer"] == 1);
        return (sequencer, (sequencer + 1) % Names.Length);
    }

    public async Task DisposeAsync()
    {
        foreach (var node in Nodes) await node.DisposeAsync();
        foreach (var http in Http) http.Dispose();
        _folder.Dispose();
    }
}

[CollectionDefinition(nameof(MonitoredCluster))]
public sealed class SharedMonitoredCluster : ICollectionFixture<MonitoredCluster>;
