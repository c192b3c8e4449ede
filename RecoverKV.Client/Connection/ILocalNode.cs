using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client.Connection;

/// <summary>A node in the client's own process, which the client reaches without a socket. Thread-safe.</summary>
internal interface ILocalNode
{
    /// <summary>Its name, if its replica gives this forwarder the results of writes; otherwise null.</summary>
    string? NameIfReporting { get; }

    /// <summary>Its address in the cluster's views.</summary>
    ContactPoint Address { get; }

    /// <summary>Whether it has been without a sequencer for longer than an election takes.</summary>
    bool IsCutOff { get; }

    /// <summary>Connects its forwarder, and returns the function that sends a request.</summary>
    /// <param name="writes">Receives the results of the writes that the node applies.</param>
    /// <param name="received">Receives the replies on a thread of the node, so it must be brief.</param>
    /// <param name="lost">Called when the node is not running, so that replies may be missing.</param>
    /// <param name="takesChanges">Whether the client can take more watch events now.</param>
    Action<IClientMessage> Connect(
        WritePipeline writes, Action<IClientMessage> received, Action lost, Func<bool> takesChanges);
}
