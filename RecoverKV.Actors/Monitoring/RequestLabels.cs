namespace RecoverKV.Actors.Monitoring;

// The names of these members, in lower case, are label values of the metrics. docs/operate/monitoring.md lists them.
// A request counts once, on the node that its client called. Those of the console and of `status` do not count.

/// <summary>The API through which a client reaches a node.</summary>
internal enum Front
{
    /// <summary>The native protocol.</summary>
    Native,

    /// <summary>etcd's API.</summary>
    Etcd,

    /// <summary>The remote actor API.</summary>
    Actor,

    /// <summary>The gRPC service of the original RecoverKV.</summary>
    Original,
}

/// <summary>What a request asks for.</summary>
internal enum RequestKind
{
    /// <summary>Single keys, or a range in etcd's API.</summary>
    Read,

    /// <summary>A page of a range.</summary>
    Scan,

    /// <summary>Anything that goes through the log.</summary>
    Write,

    /// <summary>A new watch.</summary>
    Watch,

    /// <summary>A keep-alive, or information about client leases.</summary>
    Lease,

    /// <summary>A call of etcd's lock and election services, which may wait for other clients.</summary>
    Lock,

    /// <summary>Status, maintenance and the like.</summary>
    Admin,
}

/// <summary>What the audit log counts.</summary>
internal enum AuthEvent
{
    /// <summary>A password was correct.</summary>
    Login,

    /// <summary>A password, a token or a node's proof was refused.</summary>
    Unauthenticated,

    /// <summary>A request was refused for lack of a user or a permission.</summary>
    Denied,

    /// <summary>Something was done that needs the role root.</summary>
    Administration,
}

/// <summary>How a request ended.</summary>
internal enum RequestResult
{
    /// <summary>It was executed. That includes a write whose condition was false.</summary>
    Ok,

    /// <summary>The client was told to ask another node.</summary>
    Redirected,

    /// <summary>It is invalid, or names a lease, key or revision that does not exist.</summary>
    Rejected,

    /// <summary>The node has too many requests in flight.</summary>
    Busy,

    /// <summary>A quota is used up.</summary>
    Full,

    /// <summary>The cluster did not answer in time, or the node failed to serve it.</summary>
    Unavailable,

    /// <summary>The client gave up.</summary>
    Canceled,
}
