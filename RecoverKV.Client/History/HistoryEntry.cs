namespace RecoverKV.Client;

/// <summary>One revision in the history of a range. The counts include only keys within that range.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="Time">When it was written, to the second, by the sequencer's clock. Null if that is unknown.</param>
/// <param name="User">The name of the user who wrote it. If it is null, <see cref="Author"/> says why.</param>
/// <param name="Cause">Why the keys changed.</param>
/// <param name="Created">The number of keys that it created.</param>
/// <param name="Changed">The number of existing keys that it put.</param>
/// <param name="Deleted">The number of keys that it deleted.</param>
/// <param name="FirstKey">The lowest of all these keys.</param>
public sealed record HistoryEntry(
    long Revision, DateTimeOffset? Time, string? User, ChangeCause Cause, long Created, long Changed, long Deleted,
    Key FirstKey)
{
    /// <summary>Who wrote the revision.</summary>
    public ChangeAuthor Author { get; init; } = User is null ? ChangeAuthor.Unknown : ChangeAuthor.User;
}

/// <summary>Why a revision changed its keys.</summary>
public enum ChangeCause
{
    /// <summary>The cause was not recorded.</summary>
    Unknown = 0,

    /// <summary>A put, a delete or a transaction.</summary>
    Request = 1,

    /// <summary>A lease or a time to live expired.</summary>
    LeaseExpired = 2,

    /// <summary>A lease was revoked.</summary>
    LeaseRevoked = 3,
}

/// <summary>Who wrote a revision.</summary>
public enum ChangeAuthor
{
    /// <summary>The author was not recorded.</summary>
    Unknown = 0,

    /// <summary>A client that was not logged in.</summary>
    NoLogin = 1,

    /// <summary>The user that <see cref="HistoryEntry.User"/> names.</summary>
    User = 2,

    /// <summary>The cluster itself.</summary>
    Node = 3,
}
