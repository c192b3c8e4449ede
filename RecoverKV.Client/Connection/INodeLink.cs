using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>An open connection of a client: a <see cref="SocketLink"/>, or a link to <see cref="IOwnNode">the node in
/// its process</see>. Thread-safe, and nothing blocks.</summary>
internal interface INodeLink
{
    /// <summary>Starts to deliver messages to the owner. Both happen on the client's loop.</summary>
    void Start(NodeConnection owner);

    /// <summary>Messages do not overtake each other, and are lost once the link has ended.</summary>
    void Send(IClientMessage message);

    /// <summary>Ends the link at once.</summary>
    void Close();

    /// <summary>Sends what it can without waiting, and then ends the link.</summary>
    void End() => Close();
}
