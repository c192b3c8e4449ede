using System.Text;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using RecoverKV.Actors.Logs;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.ActorApi;

/// <summary>The connection of one client's actor system, as Akka.Remote sees it.</summary>
/// <remarks>
/// Akka keeps an association beyond its connection, and continues it by connecting back to the client. The endpoint
/// never connects out, so it makes every connection a new association on both sides. It reports the end of a connection
/// as a shutdown of the client, and it gives each connection a new id of this actor system. Both sides then number
/// their system messages from 0 again. If only one did, Akka would quarantine the other.
/// </remarks>
internal sealed class ClientConnection : AssociationHandle, ILinkListener
{
    // Akka sends a heartbeat every 4 s by default.
    private const long TimeoutMilliseconds = 30_000;

    private readonly ClientConnections _all;
    private readonly FrameLink _link;
    private IHandleEventListener? _listener;
    private byte[]? _ownPrefix;
    private bool _hasAnswered;
    private long _lastHeard = Environment.TickCount64;
    private ulong _nextSequence;
    private long _written;
    private (long Bytes, long At) _sent = (0, Environment.TickCount64);

    public ClientConnection(AcceptedClient client, FrameLink link, Address local, ClientConnections all)
        : base(local, new Address(local.Protocol, local.System, HostOf(client), client.From.Port)) =>
        (Client, _link, _all) = (client, link, all);

    /// <summary>The client of this connection.</summary>
    public AcceptedClient Client { get; }

    /// <inheritdoc/>
    public Task? Pause => _all.Unhandled.Pause;

    /// <summary>Starts to read once Akka is ready for the frames.</summary>
    public async Task StartAsync()
    {
        _listener = await ReadHandlerSource.Task;
        _listener.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(Client.Handshake)));
        _link.Start(this);
    }

    /// <inheritdoc/>
    public override bool Write(ByteString payload)
    {
        if (!_hasAnswered)
        {
            _hasAnswered = true;
            var handshake = payload.ToByteArray();
            RemoteFrames.SetSystemId(handshake, Random.Shared.Next(1, int.MaxValue));
            payload = UnsafeByteOperations.UnsafeWrap(handshake);
        }

        if (_link.Pending > _all.MaxUnreadBytes) Close("it is not reading its replies");
        Interlocked.Add(ref _written, Frame.Header + payload.Length);
        // After a failed write the connection is closing. Akka must drop the message, not buffer it.
        _link.Write(default, payload.Memory);
        return true;
    }

    /// <inheritdoc/>
    [Obsolete("Akka calls it through the overload that takes a reason.")]
    public override void Disassociate() => _link.End();

    /// <summary>Closes the connection at once, with a warning if there is a reason.</summary>
    public void Close(string? reason = null)
    {
        if (reason is not null)
            _all.Warnings.Add(LogEvents.ClientDisconnected, $"Closed the connection from {Client.From}: {reason}.");
        _link.Close();
    }

    /// <summary>Closes the connection if the client has stopped sending or reading. Called by one timer.</summary>
    public void Sweep(long now)
    {
        var pending = _link.Pending;
        var sent = Interlocked.Read(ref _written) - pending;
        if (pending == 0 || sent != _sent.Bytes) _sent = (sent, now);
        if (now - _sent.At > TimeoutMilliseconds) Close("it is not reading its replies");
        else if (now - Interlocked.Read(ref _lastHeard) > TimeoutMilliseconds) Close("it has been silent for 30 s");
    }

    void ILinkListener.Received(byte[] frame)
    {
        Interlocked.Exchange(ref _lastHeard, Environment.TickCount64);
        try
        {
            if (Admit(RemoteFrames.Summarize(frame)))
                _listener!.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(WithOwnSender(frame))));
            _all.Unhandled.Add(frame.Length);
        }
        catch (FormatException)
        {
            Close("it sent a malformed frame");
        }
    }

    void ILinkListener.StillComing()
    {
        // Only complete frames count, so that a client cannot hold memory by sending a frame slowly.
    }

    void ILinkListener.Failed(Exception exception) => _all.Errors.Report($"a message from {Client.From}", exception);

    void ILinkListener.Ended()
    {
        _all.Remove(this);
        _listener!.Notify(new Disassociated(DisassociateInfo.Shutdown));
    }

    private bool Admit(FrameSummary frame)
    {
        if (frame.IsFarewell)
        {
            Close();
            return false;
        }

        // Akka caches the paths that it parses, so long ones would hold memory.
        if (frame.EnvelopeLength > FrameSizes.Envelope)
        {
            _all.Warnings.Add(
                LogEvents.ClientMessageDropped,
                $"Dropped a message from {Client.From}: its paths or its manifest are too long.");
            return false;
        }

        if (frame.Sequence is not { } sequence) return true;
        // Akka lists every missing number below one that it receives, so a large one would exhaust the memory. A client
        // sends a system message again until it is acknowledged.
        if (sequence > _nextSequence) return false;
        if (sequence == _nextSequence) _nextSequence++;
        return true;
    }

    /// <summary>The sender of a message decides its user. One that is missing, or is not of this client's user,
    /// becomes the client's dead letters.</summary>
    private byte[] WithOwnSender(byte[] frame)
    {
        if (_all.Users.AreOne || RemoteFrames.SenderOf(frame) is not { Span: var sender }
            || _ownPrefix is not null && sender.StartsWith(_ownPrefix))
            return frame;
        if (!ActorPath.TryParse(Encoding.UTF8.GetString(sender), out var path)
            || _all.Users.Of(path.Address) != Client.User)
            return RemoteFrames.WithSender(frame, $"akka.{LocalAddress.Protocol}://{Client.Origin}/deadLetters");
        if (RemoteFrames.OriginOf(path.Address.System, path.Address.Host, path.Address.Port) == Client.Origin)
            _ownPrefix = Encoding.UTF8.GetBytes($"{path.Address}/");
        return frame;
    }

    private static string? HostOf(AcceptedClient client) => Hosts.Normalize($"{client.From.Address}", bare: true);
}
