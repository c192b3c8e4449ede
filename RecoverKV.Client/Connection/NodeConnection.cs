using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>
/// The connection to a node. It is opened when there is something to send, and again after it broke. Messages wait for
/// the next connection attempt. If that fails, or if a connection breaks, messages are lost and the owner is notified.
/// Thread-safe.
/// </summary>
/// <remarks>
/// When the node says that a login is needed, a new connection replaces the current one. The old one stays open for a
/// while for the replies to its writes: without them, the outcome of those writes would be unknown.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
internal sealed class NodeConnection
{
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private readonly NodeConnections _owner;
    private readonly List<IClientMessage> _waiting = [];

    // Replaced connections, each with the timer that closes it.
    private readonly Dictionary<INodeLink, IDisposable> _retired = [];
    private INodeLink? _link;
    private long _connectedAt;
    private long _retryAt;

    // When something was sent that nothing has come after.
    private long _askedAt;
    private long _heardAt;
    private long _sentAt = NodeConnections.Now;
    private bool _connecting;
    private bool _closed;

    internal NodeConnection(NodeConnections owner, ContactPoint node) => (_owner, Node) = (owner, node);

    internal ContactPoint Node { get; }

    /// <summary>Why the last attempt to connect failed; null if it did not.</summary>
    internal string? Failure { get; private set; }

    /// <summary>Returns false if the connection has been closed for good.</summary>
    internal bool TrySend(IClientMessage message)
    {
        INodeLink? link;
        lock (_gate)
        {
            if (_closed) return false;
            (link, _sentAt) = (_link, NodeConnections.Now);
            if (link is null) _waiting.Add(message);
            else if (_askedAt == 0 && IsAnswered(message)) _askedAt = _sentAt;
        }

        if (link is not null) link.Send(message);
        else ConnectIfDue();
        return true;
    }

    /// <summary>
    /// Connects if messages are waiting. Closes a connection on which a response is long overdue, because TCP retries
    /// less and less often during a partition.
    /// </summary>
    internal void Sweep(long now)
    {
        ConnectIfDue();
        INodeLink? link;
        lock (_gate)
        {
            link = _link;
            if (link is null || _askedAt == 0 || now - Math.Max(_askedAt, _heardAt) < Timing.ConnectionSilence) return;
        }

        link.Close();
    }

    /// <summary>Closes the connection for good if nothing has been sent on it for a while.</summary>
    internal bool CloseIfUnused(long now)
    {
        lock (_gate)
        {
            if (_connecting || now - _sentAt < Timing.UnusedConnection) return false;
            _closed = true;
        }

        Close();
        return true;
    }

    internal void Close()
    {
        INodeLink? link;
        INodeLink[] retired;
        lock (_gate)
        {
            _closed = true;
            (link, retired) = (_link, [.. _retired.Keys]);
            _waiting.Clear();
        }

        _closing.Cancel();
        link?.End();
        foreach (var old in retired) old.End();
    }

    internal void StillComing(INodeLink link)
    {
        if (Heard(link, answers: false)) _owner.StillComing(Node);
    }

    internal void Received(INodeLink link, IClientMessage message)
    {
        var isCurrent = Heard(link, answers: true);
        if (isCurrent && !(_owner.Login is { } login && Refusals.NeedsLogin(message) && login.MayRetry))
        {
            _owner.Received(message, Node);
            return;
        }

        if (isCurrent) Retire(link);
        if (message is WriteReplies replies) _owner.Received(Refusals.ForRetry(replies), Node);
    }

    private void Retire(INodeLink link)
    {
        lock (_gate)
        {
            if (_closed) return;
            _retired.Add(link, _owner.Loop.After(TimeSpan.FromMilliseconds(Timing.ConnectionSilence), link.Close));
            (_link, _askedAt) = (null, 0);
            // A node that cannot decide on the login yet must not be asked in a tight loop.
            _retryAt = _connectedAt + Timing.ConnectRetry;
            _owner.Loop.After(TimeSpan.FromMilliseconds(Math.Max(0, _retryAt - NodeConnections.Now)), ConnectIfDue);
        }

        _owner.Replaced(Node);
    }

    internal void Ended(INodeLink link)
    {
        lock (_gate)
        {
            if (_retired.Remove(link, out var timer))
            {
                timer.Dispose();
                return;
            }

            _link = null;
            _askedAt = 0;
        }

        // The loop runs this before it can open the next connection.
        _owner.Lost(Node);
    }

    /// <summary>Returns false for a connection that has been replaced.</summary>
    internal bool Heard(INodeLink link, bool answers)
    {
        lock (_gate)
        {
            if (link != _link) return false;
            _heardAt = NodeConnections.Now;
            if (answers) _askedAt = 0;
            return true;
        }
    }

    private void ConnectIfDue()
    {
        lock (_gate)
        {
            if (_waiting.Count == 0 || _connecting || NodeConnections.Now < _retryAt) return;
            _connecting = true;
        }

        _owner.Loop.Post(() => _ = ConnectAsync());
    }

    private async Task ConnectAsync()
    {
        INodeLink? link = null;
        string? failure = null;
        try
        {
            link = _owner.OwnNode is { } own && own.Address == Node
                ? own.Connect(_owner.Loop, _owner.Redirected)
                : new SocketLink(await Dialer.ConnectAsync(
                    Node, _owner.Loop, _owner.Tls, isFront: _owner.OwnNode is not null, _owner.Login, _owner.Space,
                    _owner.Redirected, _closing.Token).ConfigureAwait(false));
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException
            or InvalidDataException)
        {
            failure = e is OperationCanceledException ? "the connection attempt timed out" : e.Message.TrimEnd('.');
        }

        IClientMessage[] waiting;
        bool closed;
        lock (_gate)
        {
            _connecting = false;
            closed = _closed;
            waiting = [.. _waiting];
            _waiting.Clear();
            (Failure, _connectedAt) = (failure, NodeConnections.Now);
            if (failure is not null) _retryAt = NodeConnections.Now + Timing.ConnectRetry;
            else if (!closed) (_link, _askedAt, _heardAt) = (link, waiting.Any(IsAnswered) ? _connectedAt : 0, 0);
        }

        if (failure is not null)
        {
            _owner.Lost(Node);
        }
        else if (closed)
        {
            link!.Close();
        }
        else
        {
            link!.Start(this);
            foreach (var message in waiting) link.Send(message);
        }
    }

    private static bool IsAnswered(IClientMessage message) => message is not CancelWatch;
}
