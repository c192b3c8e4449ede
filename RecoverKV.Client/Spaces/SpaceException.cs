namespace RecoverKV.Client;

/// <summary>Why a request about key spaces was refused.</summary>
public enum SpaceError
{
    /// <summary>A name, a setting, a node or a backup is invalid.</summary>
    Invalid = 0,

    /// <summary>There is no such space.</summary>
    NotFound = 1,

    /// <summary>The name or the port belongs to another space.</summary>
    InUse = 2,

    /// <summary>Too few nodes have the memory for it.</summary>
    NoCapacity = 3,

    /// <summary>A node runs a release without key spaces, or may do so.</summary>
    NeedsUpgrade = 4,

    /// <summary>A node or a space that the request needs does not respond.</summary>
    Unavailable = 5,
}

/// <summary>A request about key spaces was refused.</summary>
public sealed class SpaceException : NotDoneException
{
    /// <summary>With a reason and a message of one line.</summary>
    public SpaceException(SpaceError reason, string message) : base(message) => (Reason, Refused) = (reason, true);

    /// <summary>Why it was refused.</summary>
    public SpaceError Reason { get; }
}
