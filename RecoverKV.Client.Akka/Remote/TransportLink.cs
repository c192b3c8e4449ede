using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Akka.Remote;

/// <summary>A connection of the <see cref="StoreTransport"/>, as Akka.Remote sees it.</summary>
internal sealed class TransportLink : AssociationHandle, ILinkListener
{
    // Akka's commands are field 2 of a frame. It skips the field in which a node gives the reason for a refusal.
    private const int Instruction = 2, Refusal = 15;
    private const int MaxUnsentBytes = 8 * 1024 * 1024;
    private static readonly ByteString Heartbeat = ByteString.CopyFrom(0x12, 0x02, 0x08, 0x03);

    private readonly FrameLink _link;
    private readonly StoreTransport _transport;
    private IHandleEventListener? _listener;
    private bool _isGreeted;

    internal TransportLink(FrameLink link, Address local, Address remote, StoreTransport transport)
        : base(local, remote)
    {
        (_link, _transport) = (link, transport);
        _ = StartAsync();
    }

    /// <summary>Returns the frame with which a node refuses a client: Akka's command to disassociate.</summary>
    internal static byte[] RefusalOf(string reason)
    {
        var writer = new WireWriter();
        writer.Bytes(Instruction, [0x08, 0x02]);
        writer.String(Refusal, reason);
        return writer.ToArray();
    }

    /// <summary>Returns false while much is unsent. Akka then keeps the message, and offers it again.</summary>
    public override bool Write(ByteString payload)
    {
        if (_link.Pending > MaxUnsentBytes) return false;
        _link.Write(default, payload.Memory);
        return true;
    }

    [Obsolete("Akka calls it through the overload that takes a reason.")]
    public override void Disassociate() => End();

    internal void End() => _link.End();

    void ILinkListener.Received(byte[] frame)
    {
        if (!Interlocked.Exchange(ref _isGreeted, true) && ObjectionTo(frame) is { } objection)
        {
            _transport.Report(RemoteAddress, objection, isRejection: true);
            _link.Close();
            return;
        }

        _listener!.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(frame)));
    }

    // Otherwise Akka takes a large frame on a slow link for silence.
    void ILinkListener.StillComing()
    {
        _listener!.Notify(new InboundPayload(Heartbeat));
        _transport.System.EventStream.Publish(new TransportEvent(RemoteAddress));
    }

    void ILinkListener.Ended()
    {
        _transport.Forget(this);
        if (!_isGreeted)
            _transport.Report(RemoteAddress, "it closed the connection in the handshake; check the port", false);
        _listener!.Notify(new Disassociated(DisassociateInfo.Unknown));
    }

    private string? ObjectionTo(byte[] greeting)
    {
        const string otherPort = "this is not the actor port of a node";
        // A node that is stopping may answer with a bare command.
        if (RemoteAddress.System != RecoverKvStore.NodeSystem || greeting is [0x12, 0x02, 0x08, _]) return null;
        try
        {
            var frame = new WireMessage(greeting);
            if (frame.OptionalString(Refusal) is { } reason)
                return $"the node refuses this client: {Printable.Excerpt(reason, 500)}";
            // The address in the handshake of the command. Akka drops the messages for any other one.
            var own = new WireMessage(new WireMessage(new WireMessage(frame.Bytes(Instruction)).Bytes(2)).Bytes(1));
            var (host, port) = (own.String(2), own.Int(3));
            if (port == 0) return otherPort;
            return port == RemoteAddress.Port && host.Equals(RemoteAddress.Host, StringComparison.OrdinalIgnoreCase)
                ? null
                : $"the node's address is {Printable.Excerpt(host, 300)}:{port}; spell it so, or set "
                    + "recoverkv.actors.public-host and public-port";
        }
        catch (FormatException)
        {
            return otherPort;
        }
    }

    private async Task StartAsync()
    {
        _listener = await ReadHandlerSource.Task.ConfigureAwait(false);
        _link.Start(this);
    }
}
