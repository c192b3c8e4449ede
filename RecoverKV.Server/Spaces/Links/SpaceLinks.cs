using System.Collections.Concurrent;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>
/// The connections between the key spaces of this node and those of others. The small messages of all spaces share one
/// connection to each peer. A space with large messages gets one of its own for its data, so that it cannot delay the
/// heartbeats of any. Calls between nodes have a third. Thread-safe.
/// </summary>
internal sealed class SpaceLinks : IDisposable
{
    private const int Small = 4096;
    private const long Silence = 15_000, AnswerPause = 500;

    private readonly ConcurrentDictionary<(Member Peer, Guid Lane), PeerChannel> _channels = [];
    private readonly ConcurrentDictionary<Incoming, bool> _incoming = [];
    private readonly HashSet<string> _connected = [];
    private readonly Action<Guid, PeerEnvelope> _deliver;
    private readonly Func<ReadOnlyMemory<byte>, Task<byte[]>> _serve;
    private readonly PeerConnector _connector;
    private readonly ConnectDelays _delays;
    private readonly long _maxBytes;
    private readonly ByteBudget? _meter;
    private readonly ITimer _sweeps;
    private volatile Member[] _kept = [];
    private volatile bool _isDisposed;

    /// <param name="context">The node's credentials.</param>
    /// <param name="deliver">Takes a message for a space. It must not block.</param>
    /// <param name="serve">Responds to a call. It must not throw.</param>
    public SpaceLinks(
        ListenerContext context, Action<Guid, PeerEnvelope> deliver, Func<ReadOnlyMemory<byte>, Task<byte[]>> serve)
    {
        (_deliver, _serve, _maxBytes) = (deliver, serve, context.Settings.Memory.Cap(Use.PeerLink));
        _meter = context.Settings.Memory.Pool?.Budget;
        _connector =
            new PeerConnector(context, TimeSpan.FromSeconds(2), static socket => socket.SendBufferSize = 262_144);
        (_delays, Arrivals) = (context.Delays, context.Arrivals);
        Liveness = new(context.Settings.Self.Node, SpaceQueue.Shared.Waits, static () => Environment.TickCount64);
        _sweeps = NodeThreads.Time.CreateTimer(_ => Sweep(), null, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));
    }

    /// <summary>Called when the last connection with a node has ended. It must not block.</summary>
    public required Action<string> Disconnected { get; init; }

    /// <summary>Called when a node has stopped answering. It must not block.</summary>
    public required Action FellSilent { get; init; }

    public NodeLiveness Liveness { get; }

    public FrameArrivals Arrivals { get; }

    private static Guid SharedLane => Guid.Empty;

    private static Guid CallLane => Guid.AllBitsSet;

    /// <summary>Keeps the shared connections to these nodes open, so that no election waits for a handshake.</summary>
    public void Keep(Member[] peers)
    {
        _kept = peers;
        OpenKept();
    }

    /// <summary>Whether the shared connection to a node is open.</summary>
    public bool IsConnectedTo(Member peer) => _channels.GetValueOrDefault((peer, SharedLane)) is { IsConnected: true };

    /// <summary>Sends a message of a space, of which at most so many bytes may wait.</summary>
    public void Send(Member to, Guid space, PeerEnvelope envelope, long maxBytes)
    {
        var (head, body) = (MessageFrame.Head(space, envelope.Message), PeerCodec.Encode(envelope));
        // Small batches follow large ones, so that they do not overtake them.
        var isData = body.Length > Small || envelope.Message is Append or Commit && _channels.ContainsKey((to, space));
        ChannelTo(to, isData ? space : SharedLane, isData ? maxBytes : _maxBytes).Send(head, body);
    }

    /// <inheritdoc cref="PeerChannel.CallAsync"/>
    public Task<ReadOnlyMemory<byte>> CallAsync(Member to, byte[] body, CancellationToken cancellation) =>
        ChannelTo(to, CallLane, _maxBytes).CallAsync(body, cancellation);

    /// <summary>Opens a connection on which both nodes have authenticated.</summary>
    public async Task<PeerConnection> ConnectAsync(Member to, Role role)
    {
        if (_isDisposed) throw new IOException("the node is stopping");
        var (connection, identity) = await _connector.IdentifyAsync(new ContactPoint(to.Host, to.Port), role);
        if (identity.Member.Node == to.Node) return connection;
        await connection.Stream.DisposeAsync();
        throw new IOException($"the connection reached {identity.Member}");
    }

    /// <summary>What the node at an address says about itself; null if none responds.</summary>
    public Task<NodeIdentity?> ProbeAsync(ContactPoint at) => _connector.TryProbeAsync(at);

    public void Accept(string from, PeerConnection connection)
    {
        var (socket, stream, reader) = connection;
        // Large messages are decoded here, which must not keep a thread from the replicas.
        var link = new FrameLink(socket, stream, NodeThreads.NewStrand(isTimeSliced: true), reader, waiting: _maxBytes)
        {
            Meter = _meter,
        };
        reader.Trust(ClientLimits.FrameBytesMost + Small);
        var incoming = new Incoming(this, link, from);
        _incoming[incoming] = true;
        lock (_connected) _connected.Add(from);
        if (_isDisposed) link.Close();
        link.Start(incoming);
        OpenKept(from, isUp: true);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        _sweeps.Dispose();
        foreach (var channel in _channels.Values) channel.Close();
        foreach (var incoming in _incoming.Keys) incoming.Link.Close();
    }

    private PeerChannel ChannelTo(Member to, Guid lane, long maxBytes) =>
        _channels.GetValueOrDefault((to, lane)) ?? _channels.GetOrAdd((to, lane), NewChannel(to, lane, maxBytes));

    private PeerChannel NewChannel(Member to, Guid lane, long maxBytes) =>
        new(to, peer => ConnectAsync(peer, Role.Spaces), maxBytes, () => Ended(to.Node.Name))
        {
            Meter = _meter,
            Answered = lane == SharedLane ? answer => Liveness.Heard(to.Node, answer) : null,
        };

    private void OpenKept(string? only = null, bool isUp = false)
    {
        foreach (var peer in _kept)
            if (only is null || peer.Node.Name == only) ChannelTo(peer, SharedLane, _maxBytes).Open(isUp);
    }

    private void Ended(string node)
    {
        if (_isDisposed) return;
        bool isLast;
        // A node's connections end together, and the spaces are notified once.
        lock (_connected)
        {
            isLast = !_incoming.Any(entry => entry.Key.From == node)
                && !_channels.Any(entry => entry.Key.Peer.Node.Name == node && entry.Value.IsConnected)
                && _connected.Remove(node);
        }

        if (isLast) Disconnected(node);
        OpenKept(node);
    }

    private void Sweep()
    {
        OpenKept();
        if (Liveness.Sweep()) FellSilent();
        var (now, extra) = (Environment.TickCount64, (long)_delays.Longest.TotalMilliseconds + 2 * Liveness.Own);
        foreach (var (key, channel) in _channels)
        {
            if (!channel.Sweep(now, extra) && _channels.TryRemove(key, out _)) channel.Close();
        }

        foreach (var (incoming, _) in _incoming)
        {
            if (now - incoming.AnsweredAt > Silence + extra) incoming.Link.Close();
        }
    }

    private sealed class Incoming(SpaceLinks links, FrameLink link, string from) : ILinkListener
    {
        public FrameLink Link => link;

        public string From => from;

        public long AnsweredAt { get; private set; } = Environment.TickCount64 - AnswerPause;

        public void Received(byte[] frame)
        {
            Answer();
            if (frame is { Length: >= PeerChannel.CallHeader } and [(byte)FrameKind.Call, ..]) _ = RespondAsync(frame);
            else if (frame is [(byte)FrameKind.Message, ..]) Deliver(frame);
        }

        public void StillComing()
        {
            links.Arrivals.Note(from);
            Answer();
        }

        public void Ended()
        {
            links._incoming.TryRemove(this, out _);
            links.Ended(from);
        }

        // Any traffic gets a sign of life, because a ping may wait behind large frames.
        private void Answer()
        {
            if (Environment.TickCount64 - AnsweredAt < AnswerPause) return;
            AnsweredAt = Environment.TickCount64;
            link.Write(links.Liveness.Answer());
        }

        private async Task RespondAsync(byte[] frame)
        {
            var response = await Task.Run(() => links._serve(frame.AsMemory(PeerChannel.CallHeader)));
            link.Write(frame.AsSpan(0, PeerChannel.CallHeader), response);
        }

        private void Deliver(byte[] frame)
        {
            try
            {
                var (space, envelope) = MessageFrame.Decode(frame);
                if (envelope.Header.From.Node.Name == from) links._deliver(space, envelope);
            }
            catch (FormatException)
            {
                // It counts as lost. Closing the connection would disturb the other spaces.
            }
        }
    }
}
