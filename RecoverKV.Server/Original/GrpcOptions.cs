using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Writes;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Original;

/// <summary>What a gRPC endpoint is given.</summary>
internal sealed record GrpcOptions
{
    /// <summary>The port of the original's load balancer.</summary>
    public const int DefaultPort = 50050;

    /// <summary>The name of the original's first server; the others follow.</summary>
    public const int FirstServer = 50051;

    /// <summary>Where to listen: a host name or an address. <c>localhost</c> is both loopback addresses.</summary>
    public required string Host { get; init; }

    /// <summary>Resolves <see cref="Host"/>.</summary>
    public NameResolver Resolver { get; init; } = NameResolver.System;

    /// <summary>The port to listen on.</summary>
    public required int Port { get; init; }

    /// <summary>Where a person changes the port, for the line that says that it is in use.</summary>
    public required string PortSetting { get; init; }

    /// <summary>The nodes to ask first, as HOST:PORT.</summary>
    public required IReadOnlyList<string> Contact { get; init; }

    /// <summary>The node in the endpoint's process, or null.</summary>
    public NodeStore? LocalNode { get; init; }

    /// <summary>Counts the calls and connections. Only those of a node's own process are exported.</summary>
    public NodeMetrics Metrics { get; init; } = new();

    /// <summary>The servers as clients know them.</summary>
    public required ServerNames Servers { get; init; }

    /// <summary>What the endpoint's reads promise, in this one place.</summary>
    public ReadConsistency Consistency { get; init; } = ReadConsistency.Available;

    /// <summary>How the nodes are reached, with a node's certificate; null: without TLS.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>The user as which all calls run; empty for none.</summary>
    public string User { get; init; } = "";

    /// <summary>The cluster's secret, by which the nodes recognize the endpoint.</summary>
    public Lazy<byte[]> Secret { get; init; } = new(static () => []);

    /// <summary>What the endpoint itself is encrypted with; null: it is not.</summary>
    public NodeCredentials? Credentials { get; init; }

    /// <summary>The <c>recoverkv.chaos-secret</c> of the nodes; null: none.</summary>
    public string? ChaosSecret { get; init; }

    /// <summary>The most bytes of key and value that the endpoint reads in a request. Its client of the nodes applies
    /// the cluster's current limits.</summary>
    public required int LongestWrite { get; init; }

    /// <summary>What calls may hold of memory.</summary>
    public CallBudget Budget { get; init; } =
        new(new Actors.Configuration.MemoryBudget(2L << 30, Client.Contracts.ClientLimits.FrameBytes));

    /// <summary>Told of a node that is about to be stopped.</summary>
    public Action<string> Stopping { get; init; } = static _ => { };

    /// <summary>Receives warnings.</summary>
    public required Action<LoggedEvent> Notice { get; init; }

    /// <summary>A <see cref="LongestWrite"/> above any limits that a cluster with this frame size can be raised
    /// to.</summary>
    public static int LongestWriteOf(int frameSize) => frameSize / 2 + SizeLimits.Default.Key;

    /// <summary>What writes for the endpoint: its node's replica if there is one, and otherwise its client.</summary>
    public IWriter WriterOr(RecoverKvClient client) => LocalNode is { IsOutside: false } node
        ? node.WriterOf(client.Options.Delegation!.Principal) with { Timeout = client.Options.Deadline }
        : client;

    /// <summary>Creates the endpoint's client of the nodes. Its deadline leaves time for any fail-over.</summary>
    public ClientSource ConnectToNodes()
    {
        var principal = new Principal(PrincipalKind.GrpcEndpoint, User);
        var options = new RecoverKvClientOptions { Deadline = TimeSpan.FromSeconds(30), ChaosSecret = ChaosSecret };
        return LocalNode?.ClientOf(principal, options)
            ?? new(Contact, options with { Delegation = new(principal, Secret), Tls = Tls }, followsNewCluster: true);
    }
}
