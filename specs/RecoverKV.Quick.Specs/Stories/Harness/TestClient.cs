using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.MultiNode.Specs.Harness;

/// <summary>Speaks the contract to the gateway of one particular node, usually over a new connection. No
/// answer in time is null.</summary>
internal sealed class TestClient(TlsOptions? tls)
{
    // A write may wait for a majority that is not there, and is tried elsewhere then. All else is answered, however
    // busy the machine is.
    private static readonly TimeSpan WriteLimit = TimeSpan.FromSeconds(1);

    // A replica that restarts loses the requests in its mailbox. One lost poll must not use up a spec's whole timeout.
    private static readonly TimeSpan StatusLimit = TimeSpan.FromSeconds(15);
    private readonly EventLoop _loop = new();
    private readonly ConcurrentDictionary<object, ConcurrentBag<Connection>> _idleByRun = [];
    private long _lastId;

    public Task<NodeStatus?> StatusAsync(TestNode node) =>
        AskAsync<NodeStatus>(node, new NodeStatusRequest(NextId()), StatusLimit);

    public async Task<(WriteAnswer Answer, ClusterView? View)?> WriteAsync(
        TestNode node, WriteRequest request, TimeSpan? limit = null)
    {
        var replies = await AskAsync<WriteReplies>(node, new WriteBatch([request]), limit ?? WriteLimit);
        return replies is null ? null : (Assert.Single(replies.Answers), replies.View);
    }

    public async Task<ReadAnswer?> ReadAsync(TestNode node, ReadConsistency consistency, params Key[] keys)
    {
        var replies = await AskAsync<ReadReplies>(node, new ReadBatch(consistency, [new Read(NextId(), keys)]));
        return replies is null ? null : Assert.Single(replies.Answers);
    }

    public Task<ScanReply?> ScanAsync(TestNode node, ReadOnlyMemory<byte> cursor, int maxItems) =>
        AskAsync<ScanReply>(node, new ScanRequest(NextId(), ReadConsistency.Linearizable, cursor, maxItems));

    public Task<T?> AskAsync<T>(TestNode node, object message, TimeSpan? limit = null) where T : class => AskAsync<T>(
        node, ClientCodec.ManifestOf(message), ClientCodec.Encode(message).ToArray(), limit ?? TestCluster.Timeout);

    /// <summary>Asks by any bytes.</summary>
    public async Task<T?> AskAsync<T>(TestNode node, string manifest, byte[] message, TimeSpan limit) where T : class
    {
        try
        {
            // With a TLS handshake for each write, a load makes almost no progress on a busy machine.
            var idle = tls is not null && typeof(T) == typeof(WriteReplies) && node.Run is { } run
                ? _idleByRun.GetOrAdd(run, _ => [])
                : null;
            if (idle is null || !idle.TryTake(out var connection) || connection.HasEnded)
                connection = await ConnectAsync(node);

            connection.Link.Write([(byte)manifest.Length, .. Encoding.ASCII.GetBytes(manifest)], message);
            T? answer = null;
            try
            {
                return answer = await connection.NextAsync<T>().WaitAsync(limit);
            }
            finally
            {
                if (idle is not null && answer is not null) idle.Add(connection);
                else connection.Link.Close();
            }
        }
        catch (Exception e) when (e is TimeoutException or SocketException or IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Keeps asking for a node's status on one connection, until a view arrives unasked.</summary>
    public async Task<ClusterView?> AnnouncementAsync(TestNode node, TaskCompletionSource connected)
    {
        var connection = await ConnectAsync(node);
        var (request, view) = (new NodeStatusRequest(NextId()), (ClusterView?)null);
        await Poll.TryUntilAsync(async () =>
        {
            connection.Link.Write(ClientCodec.Head(request), ClientCodec.Encode(request).Memory);
            view = await connection.NextAsync<object>() as ClusterView;
            connected.TrySetResult();
            return view is not null;
        });
        connection.Link.Close();
        return view;
    }

    public long NextId() => Interlocked.Increment(ref _lastId);

    private async Task<Connection> ConnectAsync(TestNode node)
    {
        var connection = new Connection(await ClientCall.Run(
            () => Dialer.ConnectAsync(new ContactPoint(node.Host, node.Port), _loop, tls)));
        connection.Link.Start(connection);
        return connection;
    }

    private sealed class Connection(FrameLink link) : ILinkListener
    {
        private readonly Channel<object> _messages = Channel.CreateUnbounded<object>();

        public FrameLink Link => link;

        public bool HasEnded => _messages.Reader.Completion.IsCompleted;

        public async Task<T?> NextAsync<T>() where T : class
        {
            await foreach (var message in _messages.Reader.ReadAllAsync())
                if (message is T answer) return answer;
            return null;
        }

        public void Received(byte[] frame) => _messages.Writer.TryWrite(ClientCodec.Decode(frame));

        public void StillComing()
        {
        }

        public void Ended() => _messages.Writer.TryComplete();
    }
}
