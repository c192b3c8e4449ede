using System.Collections.Concurrent;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Gateway;

/// <summary>
/// Serves the connections of clients. Their frames are decoded as client messages and go only to the gateway, so a
/// client cannot reach any other actor or Akka itself. Responses use the connection of the request. The memory that all
/// clients together can occupy is bounded. Thread-safe.
/// </summary>
internal sealed class ClientListener
{
    /// <summary>The idle time after which a connection may be evicted, in milliseconds. Its client reconnects for the
    /// next request.</summary>
    private const long Idle = 5_000;

    // A client whose calls wait has sent something within so many milliseconds.
    private const long Waiting = 500;

    // The fronts of other nodes still reach a key space whose clients have used up its connections.
    private const int ForFronts = 64;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private readonly ExtendedActorSystem _system;
    private readonly ListenerContext _context;
    private readonly Strand _strand;

    // Each with the key space that its handshake has named.
    private readonly ConcurrentDictionary<ClientConnection, string> _connections = [];

    // The memory for partly received large requests, and for responses that clients have not read.
    private readonly ByteBudget _incoming;
    private readonly ByteBudget _outgoing;
    private volatile bool _closed;

    internal ClientListener(ExtendedActorSystem system, ListenerContext context, Strand strand, Action<string> warn)
    {
        (_system, _context, _strand, Warn) = (system, context, strand, warn);
        var memory = context.Settings.Memory;
        (_incoming, _outgoing) = (memory.NewBudget(Use.NativeRequests), memory.NewBudget(Use.NativeResponses));
        Unhandled = new UnhandledRequests(_incoming, MarkAsync);
        context.Membership.Changed += Announce;
        context.Membership.Resumed += AnnounceToWaiting;
        Errors = new FrontErrors(Logging.GetLogger(system, this).Write);
        Errors.Observe("the check for stalled clients", SweepAsync());
    }

    internal FrontErrors Errors { get; }

    internal UnhandledRequests Unhandled { get; }

    /// <summary>Logs which connection was closed, and why.</summary>
    internal Action<string> Warn { get; }

    /// <summary>Whether the memory limit allows no more connections.</summary>
    internal bool IsFull => _connections.Count >= _context.Settings.Memory.MaxConnections || LacksMemory;

    private bool LacksMemory => Meter?.Free <= 0 && _connections.Count >= PortConnections.ForOperators;

    private ByteBudget? Meter => _context.Settings.Memory.Pool?[Use.Connections];

    /// <summary>Whether a key space may have another connection, if need be in place of an idle one of its
    /// own.</summary>
    /// <param name="request">Its handshake. A node's front has not proven yet that it is one.</param>
    /// <param name="freeDescriptors">The file descriptors that are left for clients.</param>
    internal bool Admits(HandshakeRequest request, long freeDescriptors)
    {
        var extra = request.IsFront ? ForFronts : 0;
        return _connections.Count - extra < _context.Settings.Memory.MaxConnections
            && (request.IsFront || !LacksMemory)
            && ConnectionShares.OfProcess.Admits(request.Space, freeDescriptors + extra)
            || TryEvict();
    }

    /// <summary>Reads the frames of a connection that is new.</summary>
    internal FrameReader NewReader() => new(HandshakeRequest.MaxLength, _incoming);

    /// <summary>Serves a client's connection after its handshake. That of a node's front does not count in the
    /// metrics.</summary>
    internal void Enter(
        Socket socket, Stream stream, FrameReader incoming, HandshakeRequest request, ClientCredentials credentials)
    {
        incoming.MaxLength = _context.FrameSize;
        var link = new FrameLink(socket, stream, _strand, incoming, budget: _outgoing) { Meter = Meter };
        var connection = new ClientConnection(
            _system.Provider, this, link, $"{socket.RemoteEndPoint}", credentials,
            request.IsFront ? null : NodeMetrics.Of(_system));
        ConnectionShares.OfProcess.Add(request.Space);
        _connections.TryAdd(connection, request.Space);
        if (_closed) link.Close();
        Errors.Observe("a new connection", BeginAsync(connection));
    }

    internal Task<Login> LoginAsync(ClientCredentials credentials, LoginRequest request) =>
        credentials.LoginAsync(request, _context, NodeAccess.Of(_system));

    /// <summary>Stops counting a connection; false if that has been done.</summary>
    internal bool Leave(ClientConnection connection)
    {
        if (!_connections.TryRemove(connection, out var space)) return false;
        ConnectionShares.OfProcess.Remove(space);
        return true;
    }

    /// <summary>Whether responses to reads may use this many more bytes. A quarter is kept for others.</summary>
    internal bool HasRoom(long bytes) =>
        _outgoing.Taken + bytes <= _outgoing.MaxBytes - _outgoing.MaxBytes / 4 && bytes <= _outgoing.Free;

    /// <summary>Closes the connections with the most unsent data until this many more bytes fit.</summary>
    internal void MakeRoom(long bytes)
    {
        while (_outgoing.Taken + bytes > _outgoing.MaxBytes)
        {
            var fattest = _connections.Keys.MaxBy(c => c.Pending);
            if (fattest is null || fattest.Pending == 0 || !Leave(fattest)) return;
            fattest.GiveUp();
        }
    }

    /// <summary>Closes the connection that has been idle for the longest; false if none is.</summary>
    internal bool TryEvict()
    {
        ClientConnection? idlest = null;
        foreach (var connection in _connections.Keys)
            if (idlest is null || connection.HeardAt < idlest.HeardAt) idlest = connection;
        if (idlest is null || Environment.TickCount64 - idlest.HeardAt < Idle) return false;
        if (Leave(idlest)) idlest.Close();
        return true;
    }

    /// <summary>Closes the connections that have stalled in the middle of a message.</summary>
    internal void Sweep(long now)
    {
        foreach (var connection in _connections.Keys) connection.Sweep(now);
    }

    // A gateway that has stopped does not respond.
    private async Task MarkAsync()
    {
        var marker = new MailboxMarker(_system.Provider);
        (await _context.Gateway.ConfigureAwait(false)).Tell(marker, ActorRefs.NoSender);
        await marker.Passed.WaitAsync(TimeSpan.FromMilliseconds(ClientConnection.Timeout)).ConfigureAwait(false);
    }

    private void Announce(ClusterView view)
    {
        foreach (var connection in _connections.Keys) connection.Announce(view);
    }

    // Thousands of idle connections would keep the strand from the first calls of the view.
    private void AnnounceToWaiting(ClusterView view)
    {
        var since = Environment.TickCount64 - Waiting;
        foreach (var (connection, _) in _connections)
            if (connection.HeardAt >= since) connection.Announce(view);
    }

    private async Task SweepAsync()
    {
        while (!_closed)
        {
            await Task.Delay(Interval).ConfigureAwait(false);
            Sweep(Environment.TickCount64);
        }
    }

    internal void Close()
    {
        _closed = true;
        foreach (var connection in _connections.Keys.Where(Leave)) connection.Close();
    }

    // A client that connects while the node is starting waits for the gateway.
    private async Task BeginAsync(ClientConnection connection) =>
        connection.Begin(await _context.Gateway.ConfigureAwait(false));
}
