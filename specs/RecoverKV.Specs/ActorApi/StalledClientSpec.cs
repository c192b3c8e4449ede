using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Google.Protobuf;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;
using RecoverKV.Server.ActorApi;

namespace RecoverKV.Specs.ActorApi;

/// <summary>When the actor API takes a connection for stalled.</summary>
public sealed class StalledClientSpec
{
    [Fact]
    public void A_new_connection_whose_first_reply_is_still_queued_has_the_whole_timeout()
    {
        var warnings = new List<string>();
        var address = new Address("tcp", "recoverkv", "127.0.0.1", 1);
        var all = new ClientConnections(
            address, 1 << 20, new RateLimitedLog(entry => warnings.Add(entry.Message)), new NodeMetrics(), 1 << 20)
        {
            Errors = null!,
        };
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var client = new AcceptedClient(socket, Stream.Null, new(1 << 20), new(IPAddress.Loopback, 2), [], "app");
        // This strand never runs, so nothing is sent.
        var link = new FrameLink(socket, Stream.Null, new Strand(_ => { }), client.Incoming);
        var connection = new ClientConnection(client, link, address, all);
        // Of the handshake, only the last field matters: the id of the actor system.
        connection.Write(ByteString.CopyFrom(0x11, 1, 0, 0, 0, 0, 0, 0, 0));

        connection.Sweep(Environment.TickCount64);
        Assert.Empty(warnings);

        connection.Sweep(Environment.TickCount64 + 31_000);
        Assert.Contains("not reading its replies", Assert.Single(warnings), StringComparison.Ordinal);
    }
}
