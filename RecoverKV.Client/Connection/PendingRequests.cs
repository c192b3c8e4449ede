using System.Collections.Concurrent;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>Infrequent requests that are sent one by one. Each has an id by which its response is matched.</summary>
internal sealed class PendingRequests(Action<NodeRoute, IClientMessage> send, EventLoop loop)
{
    private readonly ConcurrentDictionary<long, Question> _open = new();
    private long _lastId;
    private volatile bool _closed;

    /// <summary>The loop on which requests are awaited.</summary>
    internal EventLoop Loop => loop;

    /// <summary>An id that no other question of this client has.</summary>
    internal long NewId() => Interlocked.Increment(ref _lastId);

    /// <exception cref="ObjectDisposedException">The client is disposed.</exception>
    internal void ThrowIfClosed() => ObjectDisposedException.ThrowIf(_closed, typeof(RecoverKvClient));

    /// <summary>The response, or null if the connection broke or none arrived in time.</summary>
    internal async Task<T?> AskAsync<T>(
        NodeRoute node, Func<long, IClientMessage> request, TimeSpan timeout, CancellationToken cancellation)
        where T : class, IClientMessage
    {
        using var question = Ask(node, request);
        return await loop.WaitAsync(question.Response, timeout, cancellation).ConfigureAwait(false)
            ? await question.Response.ConfigureAwait(false) as T
            : null;
    }

    /// <summary>Sends a request. Its response is accepted until the result is disposed.</summary>
    internal Question Ask(NodeRoute node, Func<long, IClientMessage> request)
    {
        var id = NewId();
        var question = _open[id] = new Question(this, id, node, request(id));
        try
        {
            ThrowIfClosed();
            question.Send();
            return question;
        }
        catch
        {
            question.Dispose();
            throw;
        }
    }

    /// <summary>The connection to a node broke, so its open requests get no response.</summary>
    internal void Lost(NodeRoute node)
    {
        foreach (var (_, question) in _open)
        {
            if (question.Node == node) question.End.TrySetResult(null);
        }
    }

    /// <summary>Sends the open requests to a node again.</summary>
    internal void SendAgain(NodeRoute node)
    {
        foreach (var (_, question) in _open)
        {
            if (question.Node == node && !question.Response.IsCompleted) question.Send();
        }
    }

    internal void Answer(long id, IClientMessage answer)
    {
        if (_open.TryGetValue(id, out var question)) question.End.TrySetResult(answer);
    }

    /// <summary>A node of another version does not know a kind of message.</summary>
    internal void Refuse(NodeRoute? from, string manifest)
    {
        foreach (var question in _open.Values)
        {
            if (question.Node != from || question.Manifest != manifest) continue;
            var reason = $"Node {from.Node} does not support this request ({manifest}).";
            question.End.TrySetException(new NotDoneException(reason) { IsUnsupported = true });
        }
    }

    internal void Close(string reason)
    {
        _closed = true;
        foreach (var question in _open.Values)
            question.End.TrySetException(new NotDoneException($"The request failed: {reason}"));
    }

    private void Send(NodeRoute node, IClientMessage request) => send(node, request);

    /// <summary>A request that awaits its response.</summary>
    internal sealed class Question(PendingRequests requests, long id, NodeRoute node, IClientMessage request)
        : IDisposable
    {
        internal NodeRoute Node => node;

        internal string Manifest => ClientCodec.ManifestOf(request);

        internal TaskCompletionSource<IClientMessage?> End { get; } = new();

        /// <summary>The response, or null if the connection broke. Any thread may complete it.</summary>
        internal Task<IClientMessage?> Response => End.Task;

        internal void Send() => requests.Send(node, request);

        public void Dispose() => requests._open.TryRemove(id, out _);
    }
}
