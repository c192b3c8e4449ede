namespace RecoverKV.Differential;

/// <summary>What is compared with etcd.</summary>
internal enum Target
{
    /// <summary>The state machine, in this process.</summary>
    State,

    /// <summary>A node's etcd port, through gRPC.</summary>
    Grpc,

    /// <summary>A node's etcd port, through the JSON gateway.</summary>
    Json,

    /// <summary>The etcd port of a follower among three nodes, through gRPC and with serializable reads.</summary>
    Follower,

    /// <summary>The same, at a follower that is short of CPU time.</summary>
    Starved,
}
