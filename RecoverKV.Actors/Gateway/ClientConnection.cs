using System.Globalization;
using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Gateway;

/// <summary>A native client as an actor reference: a message to it is written to its socket. Thread-safe.</summary>
internal sealed class ClientConnection : MinimalActorRef, IConnection, ILinkListener
{
    /// <summary>With this many bytes of unsent responses, the client must repeat its reads. At a quarter of it, the
    /// node stops reading its requests.</summary>
    internal const int Enough = 8 * 1024 * 1024;

    /// <summary>R14: with this many unsent bytes, watch events are held back.</summary>
    internal const int EnoughChanges = 1024 * 1024;

    private const int SmallAnswer = 16 * 1024;

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(20);

    /// <summary>A client that reads nothing, or leaves a message unfinished, is closed after so many ms.</summary>
    internal const long Timeout = 30_000;

    private static long s_last;
    private readonly ClientListener _context;
    private readonly FrameLink _link;
    private readonly string _from;
    private readonly ClientCredentials _credentials;
    private readonly NodeMetrics? _metrics;
    private volatile NativeRequests? _requests;
    private IActorRef _gateway = ActorRefs.Nobody;
    private long _heardAt = Environment.TickCount64;
    private volatile bool _watches;
    private volatile Principal _principal;
    private volatile bool _isLoggingIn;
    private volatile bool _hasCalled;

    // The unsent bytes at the last sweep, and since when they have not decreased.
    private long _untaken;
    private long _untakenSince;

    /// <summary>Sent to the gateway when the connection of a client that has made a request has ended.</summary>
    internal sealed class Gone
    {
        public static readonly Gone Instance = new();
    }

    internal ClientConnection(
        IActorRefProvider provider, ClientListener context, FrameLink link, string from, ClientCredentials credentials,
        NodeMetrics? metrics)
    {
        (Provider, _context, _link, _from) = (provider, context, link, from);
        (_credentials, _principal) = (credentials, credentials.Principal);
        if (metrics is not null) (_metrics, _requests) = (metrics, new NativeRequests(metrics));
        var number = Interlocked.Increment(ref s_last).ToString(CultureInfo.InvariantCulture);
        Path = new RootActorPath(Address.AllSystems) / "clients" / number;
    }

    public override ActorPath Path { get; }

    public override IActorRefProvider Provider { get; }

    public Principal Principal => _principal;

    public string From => _from;

    /// <summary>When its last message arrived, in milliseconds.</summary>
    internal long HeardAt => Volatile.Read(ref _heardAt);

    public Task? Pause => _link.Pending > Enough / 4 ? TakenAsync() : _context.Unhandled.Pause;

    internal void Begin(IActorRef gateway)
    {
        _gateway = gateway;
        _metrics?.Connected(Front.Native);
        _link.Start(this);
    }

    internal void Close() => _link.End();

    /// <summary>Sends a view that the client has not asked for.</summary>
    internal void Announce(ClusterView view)
    {
        // Before its first request, a client would take the view for the reply to its login.
        if (_hasCalled) Tell(view, ActorRefs.NoSender);
    }

    /// <summary>The bytes of unsent responses.</summary>
    internal long Pending => _link.Pending;

    /// <summary>R14: whether it can take more watch events now.</summary>
    internal bool TakesChanges => _link.Pending < EnoughChanges && _context.HasRoom(EnoughChanges);

    /// <summary>Closes the connection if the client has exceeded the <see cref="Timeout"/>.</summary>
    internal void Sweep(long now)
    {
        var pending = _link.Pending;
        if (pending == 0 || pending < _untaken || _untakenSince == 0) _untakenSince = now;
        _untaken = pending;
        if (_watches && pending > 0 && now - _untakenSince >= Timeout)
        {
            _context.Warn($"Closed client {_from}: it is not reading its watch events");
            _link.Close();
            return;
        }

        if (_link.MidFrameSince is not (> 0 and var since) || now - since < Timeout) return;
        _context.Warn($"Closed client {_from}: it did not finish sending a message in time");
        _link.Close();
    }

    /// <summary>Closes the connection to free its memory.</summary>
    internal void GiveUp()
    {
        _context.Warn(
            $"Closed client {_from}: the memory for unsent responses is used up, and this client has the largest "
            + $"backlog ({_link.Pending} bytes)");
        _link.Close();
    }

    /// <summary>Whether a response of this size may be added to its unsent ones.</summary>
    internal bool MayAnswer(long bytes) => _link.Pending + bytes <= Enough && _context.HasRoom(bytes);

    /// <summary>Whether all clients together have memory for one more answer, beside those that are about to be
    /// sent. Small ones always fit.</summary>
    internal bool HasMemoryFor(long bytes, long others = 0) => bytes <= SmallAnswer || _context.HasRoom(bytes + others);

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is not IClientMessage answer || _link.IsClosed) return;
        _requests?.Sending(answer);
        var bytes = ClientCodec.Encode(answer);
        _context.MakeRoom(bytes.Length);
        _link.Write(ClientCodec.Head(answer), bytes.Memory);
    }

    void ILinkListener.Received(byte[] frame)
    {
        Volatile.Write(ref _heardAt, Environment.TickCount64);
        IClientMessage message;
        try
        {
            message = ClientCodec.Decode(frame);
        }
        catch (FormatException e)
        {
            _context.Warn(
                $"Closed client {_from}: it sent a malformed message. {e.Message}");
            _link.Close();
            return;
        }

        if (message is LoginRequest login)
        {
            _context.Errors.Observe("a login", LoginAsync(login));
            return;
        }

        _hasCalled = true;
        _watches |= message is WatchRequest;
        _requests?.Received(message);
        _gateway.Tell(message, this);
        _context.Unhandled.Add(frame.Length, message switch
        {
            ScanRequest scan => Math.Clamp(scan.History?.Limit ?? scan.MaxItems, 0, ClientLimits.BatchItems),
            LeaseRequest { Question: LeaseQuestion.List } or AccessRequest => ClientLimits.BatchItems,
            _ => 0,
        });
    }

    void ILinkListener.StillComing()
    {
    }

    void ILinkListener.Refused(string reason) => _context.Warn($"Closed client {_from}. {reason}");

    void ILinkListener.Failed(Exception exception) => _context.Errors.Report($"a request from {_from}", exception);

    void ILinkListener.Ended()
    {
        _context.Leave(this);
        _metrics?.Disconnected(Front.Native);
        // The sequencer remembers a client for a while.
        _requests = null;
        if (_hasCalled) _gateway.Tell(Gone.Instance, this);
    }

    private async Task LoginAsync(LoginRequest request)
    {
        if (_isLoggingIn)
        {
            _context.Warn($"Closed client {_from}: it sent a login before the reply to its last one");
            _link.Close();
            return;
        }

        _isLoggingIn = true;
        var login = await _context.LoginAsync(_credentials, request).ConfigureAwait(false);
        (_principal, _isLoggingIn) = (login.Principal, false);
        Tell(login.Reply, ActorRefs.NoSender);
    }

    /// <summary>Waits until the client has read most of its responses.</summary>
    private async Task TakenAsync()
    {
        var since = Environment.TickCount64;
        for (var most = _link.Pending; _link.Pending is var pending && pending > Enough / 4;)
        {
            if (pending < most) (most, since) = (pending, Environment.TickCount64);
            if (Environment.TickCount64 - since > Timeout)
            {
                _context.Warn($"Closed client {_from}: it is not reading its responses");
                _link.Close();
                return;
            }

            await Task.Delay(LookAgain, NodeThreads.Time).ConfigureAwait(false);
        }
    }
}
