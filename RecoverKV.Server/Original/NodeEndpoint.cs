using System.Globalization;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Original;

/// <summary>The endpoint that a node's own process has, if its settings say so.</summary>
internal static class NodeEndpoint
{
    /// <summary>Listens. In a place of its own: a node without it loads nothing of ASP.NET, and starts as fast as ever.
    /// </summary>
    public static async Task<IAsyncDisposable> StartAsync(NodeStore node, Action<LoggedEvent> log)
    {
        var options = OptionsOf(node.Settings, log);
        return await GrpcEndpoint.StartAsync(options with
        {
            LocalNode = node,
            Metrics = node.Metrics,
            Budget = node.Budget,
            Credentials = node.Settings.Grpc.Tls ? node.Credentials : null,
            Servers = options.Servers.Following(() => node.View),
        });
    }

    /// <summary>Derives the endpoint's options from the node's settings.</summary>
    public static GrpcOptions OptionsOf(NodeSettings settings, Action<LoggedEvent> log) => new()
    {
        Host = settings.Grpc.Host,
        Port = settings.Grpc.Port,
        PortSetting = "recoverkv.grpc.port",
        Contact = [settings.Self.Endpoint],
        Servers = new ServerNames(settings.Grpc.Servers.Select(s => (Name(s), s.Node.Name))),
        Tls = settings.Tls.ForClient(),
        User = settings.Grpc.User,
        Secret = ClusterSecret.ForDelegation(settings),
        LongestWrite = GrpcOptions.LongestWriteOf(settings.FrameSize),
        Notice = log,
    };

    private static string Name(Member member) =>
        string.Create(CultureInfo.InvariantCulture, $"{member.Host}:{member.Port}");
}
