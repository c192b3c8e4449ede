namespace RecoverKV.Client.Diagnostics;

/// <summary>
/// Receives changes of a client's connections. The methods are called on the client's thread, so they must neither
/// block nor throw.
/// </summary>
internal interface IClusterListener
{
    /// <summary>A <see cref="ClientSource"/> has found the cluster.</summary>
    void Connected();

    /// <summary>A <see cref="ClientSource"/> has not found the cluster, and tries again.</summary>
    void ConnectFailed(string reason);

    /// <summary>A <see cref="ClientSource"/> connects again, because the nodes now belong to another cluster.</summary>
    void ClusterReplaced();

    /// <summary>Another cluster has responded at some addresses, and the client stays with its own.</summary>
    void OtherClusterFound(string explanation);

    /// <summary>The connection to a node broke or could not be made. Reported once for each outage.</summary>
    void ConnectionLost(string node, string address, string reason);

    /// <summary>A node has responded after its connection was lost.</summary>
    void ConnectionRestored(string node, string address);

    /// <summary>The client has learned of a new sequencer. <paramref name="previous"/> is null for the first.</summary>
    void SequencerChanged(string? previous, string node, long epoch);
}
