using System.Diagnostics.CodeAnalysis;
using RecoverKV.Actors;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Server.Store;

/// <summary>The client library's link to the gateway of a node in its own process. It carries a principal, and ends
/// with that run of the node, as a socket would. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
internal sealed class InProcessLink : INodeLink
{
    private readonly CancellationTokenSource _closed = new();
    private readonly Lock _gate = new();
    private readonly RecoverKvNode _node;
    private readonly EventLoop _loop;
    private readonly LocalConnection _connection;
    private NodeConnection? _owner;

    // R14: the bytes of the watch events that wait for the client's loop.
    private long _undelivered;

    public InProcessLink(RecoverKvNode node, Principal principal, EventLoop loop)
    {
        (_node, _loop) = (node, loop);
        _connection = node.Connect(
            principal, Deliver, () => Volatile.Read(ref _undelivered) < ClientConnection.EnoughChanges);
    }

    public void Start(NodeConnection owner)
    {
        _owner = owner;
        _node.MembershipChanged += Deliver;
        _node.Network.Membership.Resumed += Deliver;
        _ = _node.Completion.ContinueWith(
            _ => Close(), _closed.Token, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    public void Send(IClientMessage message)
    {
        try
        {
            // The decoder enforces limits on which the replica relies, and the copy frees the caller's memory.
            message = ClientCodec.Decode(ClientCodec.ManifestOf(message), ClientCodec.Encode(message).Memory);
        }
        catch (FormatException)
        {
            Close();
        }

        // A watch that followed the end of the connection would never be removed.
        lock (_gate)
        {
            if (!_closed.IsCancellationRequested) _connection.Send(message);
        }
    }

    public void Close()
    {
        lock (_gate)
        {
            if (_closed.IsCancellationRequested) return;
            _closed.Cancel();
            _connection.Close();
        }

        _node.MembershipChanged -= Deliver;
        _node.Network.Membership.Resumed -= Deliver;
        // The replica may remember this link for a while, and must not keep the client alive.
        _loop.Post(() => Interlocked.Exchange(ref _owner, null)?.Ended(this));
    }

    // Runs on the replica's executor.
    private void Deliver(IClientMessage message)
    {
        if (_closed.IsCancellationRequested) return;
        var bytes = (message as WatchReplies)?.Answers.SelectMany(answer => answer.Changes)
            .Sum(change => (long)WatchesCodec.SizeOf(change)) ?? 0;
        Interlocked.Add(ref _undelivered, bytes);
        _loop.Post(() =>
        {
            Interlocked.Add(ref _undelivered, -bytes);
            _owner?.Received(this, message);
        });
    }
}
