using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Actors;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Server;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Web;

namespace RecoverKV.Specs.Network;

/// <summary>A server that no longer accepts connections on one of its ports ends.</summary>
public sealed class LostPortSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly InvalidOperationException _cause = new("broken");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_server_fails_when_Akka_shuts_its_transport_down()
    {
        await using var server = await StartAsync();

        server.Store.Current!.System.ActorSelection("/system/endpointManager").Tell(PoisonPill.Instance);

        var failure = await Assert.ThrowsAsync<NodeFailedException>(() => server.Completion.WaitAsync(Poll.Limit));
        Assert.Equal("the native port of a has stopped accepting connections; restart the node", failure.Message);
    }

    [Fact]
    public async Task The_server_fails_when_a_front_loses_its_port()
    {
        await using var server = await StartAsync();
        var lost = NodeSockets.PortLost("a front", _cause);

        EtcdApi.PortOf(server.Store, _ => { }).Failed!(lost);

        Assert.Same(lost, await Record.ExceptionAsync(() => server.Completion.WaitAsync(Poll.Limit)));
    }

    [Fact]
    public async Task An_accept_loop_reports_every_end_but_the_disposal_of_its_socket()
    {
        var reported = new List<Exception>();

        foreach (var end in new Exception[] { new ObjectDisposedException("socket"), _cause })
            await NodeSockets.AcceptAllAsync(
                () => Task.FromException<Socket>(end), _ => { }, new RateLimitedLog(_ => { }), reported.Add);

        Assert.Same(_cause, Assert.Single(reported));
    }

    [Fact]
    public async Task An_HTTP_port_reports_that_it_cannot_listen_on_its_reserved_address()
    {
        var reported = new List<Exception>();
        var reserved = new ReservedListener(
            new IPEndPoint(IPAddress.Loopback, 0), _ => new Socket(SocketType.Stream, ProtocolType.Tcp),
            Task.CompletedTask, socket => new Unbindable(socket, _cause));
        var listener = new BoundedListeners.Listener(reserved, new PortConnections(1), reported.Add);

        await Assert.ThrowsAsync<InvalidOperationException>(() => listener.AcceptAsync().AsTask());

        Assert.Same(_cause, Assert.Single(reported));
    }

    private Task<RecoverKvServer> StartAsync() => RecoverKvServer.StartAsync(
        $$"""
        recoverkv {
          node = a
          members = ["a@127.0.0.1:{{Ports.Next()}}"]
          data = "{{_folder.Path.Replace('\\', '/')}}"
        }
        """,
        NullLoggerFactory.Instance);

    private sealed class Unbindable(Socket socket, Exception cause) : IConnectionListenerFactory
    {
        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken)
        {
            socket.Dispose();
            throw cause;
        }
    }
}
