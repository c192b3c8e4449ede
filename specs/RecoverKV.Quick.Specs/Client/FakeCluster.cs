using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Client;

/// <summary>
/// What a client sees of nodes, over real connections, in front of one state in memory, which is that of the nodes. It
/// lets a spec see every message and answer it otherwise.
/// </summary>
internal sealed class FakeCluster : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly KeyValueState _state = new();
    private readonly FakeWatches _watches;
    private readonly List<FakeNode> _nodes = [];

    /// <summary>Sessions up to this one are forgotten.</summary>
    private long _forgotten;

    internal FakeCluster(int nodes = 1)
    {
        _watches = new FakeWatches(_state);
        for (var i = 0; i < nodes; i++) _nodes.Add(new FakeNode(this, $"n{i + 1}"));
        Sequencer = "n1";
    }

    internal IReadOnlyList<FakeNode> Nodes => _nodes;

    internal string[] ContactPoints => [.. _nodes.Select(n => $"127.0.0.1:{n.Port}")];

    internal string? Sequencer { get; set; }

    internal long Epoch { get; set; } = 1;

    /// <summary>R12: the store of all nodes.</summary>
    internal Guid Store { get; set; }

    /// <summary>The credentials of all nodes, or null for connections without TLS.</summary>
    internal Credentials? Tls { get; init; }

    /// <summary>Sees each message first; true if it has dealt with it.</summary>
    internal Func<FakeNode, IClientMessage, Action<IClientMessage>, bool> Intercept { get; set; } = (_, _, _) => false;

    /// <summary>Every message that came, with the node that got it.</summary>
    internal ConcurrentQueue<(string Node, IClientMessage Message)> Log { get; } = new();

    internal IEnumerable<(string Node, WriteRequest Request)> Requests => Log
        .Where(l => l.Message is WriteBatch).SelectMany(l => ((WriteBatch)l.Message).Requests.Select(r => (l.Node, r)));

    /// <summary>The members; null for all nodes.</summary>
    internal string[]? Members { get; set; }

    internal string[] Learners { get; set; } = [];

    internal int MaxValueBytes { get; set; } = 1024 * 1024;

    /// <summary>R9: the size of the stored results.</summary>
    internal long ResultBytes
    {
        get
        {
            lock (_gate) return _state.Sessions.Bytes;
        }
    }

    internal ClusterView View(long id = 0) => new(
        id, Epoch, Sequencer, [.. _nodes.Where(n => Members?.Contains(n.Id) ?? true).Select(n => Address(n, true))],
        1024, MaxValueBytes, Store)
    {
        Learners = [.. _nodes.Where(n => Learners.Contains(n.Id)).Select(n => Address(n, false))],
    };

    private static NodeAddress Address(FakeNode node, bool isInSync) => new(node.Id, "127.0.0.1", node.Port, isInSync);

    internal Task<RecoverKvClient> ConnectAsync(double deadlineSeconds = 10) => RecoverKvClient.ConnectAsync(
        ContactPoints, new RecoverKvClientOptions { Deadline = TimeSpan.FromSeconds(deadlineSeconds) });

    internal void ForgetSessions()
    {
        lock (_gate) _forgotten = _state.Applied.Value;
    }

    public ValueTask DisposeAsync()
    {
        foreach (var node in _nodes) node.Stop();
        return ValueTask.CompletedTask;
    }

    internal WriteAnswer Write(WriteRequest request)
    {
        lock (_gate)
        {
            if (request.Session > 0 && request.Session <= _forgotten)
                return new WriteAnswer(request.Session, request.Number, WriteStatus.SessionUnknown, 0, []);
            var answer = _state.Apply(_state.Applied.Next, request);
            _watches.TellAll();
            return answer;
        }
    }

    /// <summary>Lets a lease end, as if it was not kept alive.</summary>
    internal void EndLease(long id) =>
        Write(WriteRequestCodec.Create(KeyValueState.OfSequencer, 1, 0, [], command: new RevokeLease(id)));

    internal UndoRoom Room { get; set; } = new(1 << 20, 300);

    internal ReadAnswer Read(Read read)
    {
        lock (_gate) return _state.Answer(read, 0);
    }

    internal ScanReply Scan(ScanRequest request)
    {
        ScanReply reply;
        lock (_gate) reply = _state.Answer(request, long.MaxValue);
        return reply.History is { } page ? reply with { History = page with { Room = Room } } : reply;
    }

    internal AccessReply Ask(AccessRequest request)
    {
        lock (_gate) return AccessQueries.Answer(_state.Access, Principal.Anonymous, request);
    }

    internal LeaseReply Show(LeaseRequest request)
    {
        lock (_gate)
        {
            var ids = request.Question == LeaseQuestion.List
                ? _state.Leases.All.Select(l => l.Record.Id).Where(i => i >= request.Leases[0]).Order().Take(2)
                : request.Leases;
            var room = request.Question == LeaseQuestion.Show ? long.MaxValue : 0;
            return new LeaseReply(request.Id, ReadStatus.Done, [.. ids.Select(i => _state.StateOf(i, 1, room))]);
        }
    }

    /// <summary>Begins and ends watches; all of a connection with its end, which is null.</summary>
    internal void Watch(object connection, IClientMessage? message, Action<IClientMessage> reply)
    {
        lock (_gate)
        {
            if (message is WatchRequest request) _watches.Begin(connection, request, reply);
            else if (message is CancelWatch cancel) _watches.Cancel(connection, cancel.Id);
            else _watches.End(connection);
        }
    }
}

/// <summary>One node, as its clients see it.</summary>
internal sealed class FakeNode
{
    private readonly FakeCluster _cluster;
    private readonly Strand _strand = new();
    private readonly TcpListener _listener = new(IPAddress.Loopback, Ports.Next());
    private readonly ConcurrentBag<FrameLink> _links = [];
    private volatile bool _stopped;
    private int _ended;

    internal FakeNode(FakeCluster cluster, string id)
    {
        _cluster = cluster;
        Id = id;
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _ = AcceptAsync();
    }

    internal string Id { get; }

    internal int Port { get; }

    /// <summary>How many connections it has taken.</summary>
    internal int Connections => _links.Count;

    /// <summary>How many of them have not ended.</summary>
    internal int OpenConnections => Connections - Volatile.Read(ref _ended);

    /// <summary>Sends a frame to whoever is connected.</summary>
    internal void Send(byte[] frame)
    {
        foreach (var link in _links) link.Write(frame);
    }

    /// <summary>As if its process stood still: it takes nothing, and sends nothing.</summary>
    internal bool IsSilent { get; set; }

    /// <summary>As if its connections broke; new ones are welcome.</summary>
    internal void Disconnect()
    {
        foreach (var link in _links) link.Close();
    }

    /// <summary>As if its process ended.</summary>
    internal void Stop()
    {
        _stopped = true;
        _listener.Stop();
        Disconnect();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true) _ = WelcomeAsync(await _listener.AcceptSocketAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It was stopped.
        }
    }

    private async Task WelcomeAsync(Socket socket)
    {
        try
        {
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (_cluster.Tls is { } tls) stream = (await tls.AcceptAsync(stream, default)).Stream;
            var incoming = new FrameReader(ClientLimits.FrameBytes);
            Assert.Equal(
                Role.Client, HandshakeRequest.Decode((await Handshake.ReceiveAsync(stream, incoming, default))!)!.Role);
            await Handshake.SendAsync(stream, new HandshakeResponse(HandshakeRequest.Version).Encode(), default);
            var link = new FrameLink(socket, stream, _strand, incoming);
            _links.Add(link);
            link.Start(new Connection(this, link));
            if (_stopped) link.Close();
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The client is gone already.
        }
    }

    internal IClientMessage? Answer(IClientMessage message) => message switch
    {
        ClusterViewRequest request => _cluster.View(request.Id),
        WriteBatch or ReadBatch or ScanRequest when message.IsForOtherCluster(_cluster.Store) =>
            message.Refusal(RequestRefusal.OtherCluster, _cluster.View())!,
        WriteBatch batch when _cluster.Sequencer != Id => new WriteReplies(
            [.. batch.Requests.Select(r => new WriteAnswer(r.Session, r.Number, WriteStatus.NotSequencer, 0, []))],
            _cluster.View()),
        WriteBatch batch => new WriteReplies([.. batch.Requests.Select(_cluster.Write)]),
        ReadBatch batch => new ReadReplies([.. batch.Reads.Select(_cluster.Read)]),
        ScanRequest request => _cluster.Scan(request),
        LeaseRequest request when _cluster.Sequencer != Id =>
            new LeaseReply(request.Id, ReadStatus.NotAlive, [], _cluster.View()),
        LeaseRequest request => _cluster.Show(request),
        AccessRequest request => _cluster.Ask(request),
        NodeStatusRequest request => new NodeStatus(
            request.Id, Id, "127.0.0.1", Port, 1, NodeMode.Alive, 1, Id == "n1", "n1", 5, 5, 0, 1),
        StopNode request => new AdminReply(request.Id, false, "recoverkv.chaos is off."),
        PartitionNode request => new AdminReply(request.Id, true),
        UnknownMessage unknown => new Unsupported(unknown.Manifest),
        _ => null,
    };

    private sealed class Connection(FakeNode node, FrameLink link) : ILinkListener
    {
        public void Received(byte[] frame)
        {
            var request = ClientCodec.Decode(frame);
            node._cluster.Log.Enqueue((node.Id, request));
            if (node.IsSilent || node._cluster.Intercept(node, request, Reply)) return;
            if (request is WatchRequest or CancelWatch) node._cluster.Watch(this, request, Reply);
            else if (node.Answer(request) is { } answer) Reply(answer);
        }

        public void StillComing()
        {
        }

        public void Ended()
        {
            Interlocked.Increment(ref node._ended);
            node._cluster.Watch(this, null, Reply);
        }

        private void Reply(IClientMessage answer)
        {
            if (!node.IsSilent) link.Write(ClientCodec.Head(answer), ClientCodec.Encode(answer).Memory);
        }
    }
}
