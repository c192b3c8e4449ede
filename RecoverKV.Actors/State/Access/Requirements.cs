using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R16: what a request needs while authentication is enabled.</summary>
internal enum Requirement
{
    /// <summary>There is no rule for it, so nobody may send it.</summary>
    Unknown,

    /// <summary>Nothing. It shows and changes no data.</summary>
    Nothing,

    /// <summary>Any user.</summary>
    User,

    /// <summary>A user with permissions on the keys, leases, user or role that it names.</summary>
    Permissions,

    /// <summary>A user with the role root.</summary>
    Root,

    /// <summary>A user with the role root or <see cref="Principal.BackupRole"/>.</summary>
    Backup,
}

/// <summary>R16: the requirement of each kind of request. <see cref="AccessRules"/> enforces them.</summary>
internal static class Requirements
{
    public static Requirement Of(IClientMessage request) => request switch
    {
        ClusterViewRequest or NodeStatusRequest or LoginRequest or CancelWatch or UnknownMessage
            or MembershipRequest { Action: MembershipAction.List }
            or AccessRequest { Question: AccessQuestion.Status } => Requirement.Nothing,
        WriteBatch or ReadBatch or ScanRequest or WatchRequest or LeaseRequest
            or AccessRequest { Question: AccessQuestion.User or AccessQuestion.Role } => Requirement.Permissions,
        BackupRequest or CheckpointNode => Requirement.Backup,
        MembershipRequest or AccessRequest or StopNode or PartitionNode or PoolRequest => Requirement.Root,
        _ => Requirement.Unknown,
    };

    /// <summary>The requirement of a client's write with this command; null stands for operations on keys.</summary>
    public static Requirement Of(Command? command) => command switch
    {
        GrantLease => Requirement.User,
        null or Transaction or RevokeLease => Requirement.Permissions,
        Compact or ChangeAccess => Requirement.Root,
        _ => Requirement.Unknown,
    };
}
