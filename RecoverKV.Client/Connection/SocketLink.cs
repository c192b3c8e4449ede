using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Connection;

/// <summary>A client's messages as the frames of a socket.</summary>
internal sealed class SocketLink(FrameLink frames) : INodeLink, ILinkListener
{
    private NodeConnection _owner = null!;

    public void Start(NodeConnection owner)
    {
        _owner = owner;
        frames.Start(this);
    }

    public void Send(IClientMessage message) =>
        frames.Write(ClientCodec.Head(message), ClientCodec.Encode(message).Memory);

    public void Close() => frames.Close();

    public void End() => frames.End();

    void ILinkListener.Received(byte[] frame)
    {
        IClientMessage message;
        try
        {
            message = ClientCodec.Decode(frame);
        }
        catch (FormatException)
        {
            // Not worth the connection: the next message may be a good one.
            _owner.Heard(this, answers: true);
            return;
        }

        _owner.Received(this, message);
    }

    void ILinkListener.StillComing() => _owner.StillComing(this);

    void ILinkListener.Ended() => _owner.Ended(this);
}
