namespace RecoverKV.Client.Contracts;

/// <summary>Requests every change of a range. Changes arrive on the connection of the request, as
/// <see cref="WatchReplies"/>, until <see cref="CancelWatch"/> or the connection's end.</summary>
/// <param name="Id">Chosen by the client, above 0, unique on its connection.</param>
/// <param name="Range">Which keys.</param>
/// <param name="From">The first revision to tell of, from history; 0: what comes from now on.</param>
/// <param name="Previous">Whether changes shall have the version before.</param>
/// <param name="WithoutPuts">Only deletions.</param>
/// <param name="WithoutDeletes">Only puts.</param>
/// <param name="Cluster">The id of the target cluster; empty while the client does not know it.</param>
internal sealed record WatchRequest(
    long Id, KeyRange Range, long From = 0, bool Previous = false, bool WithoutPuts = false,
    bool WithoutDeletes = false, Guid Cluster = default) : IClientMessage
{
    /// <summary>Whether it follows a read of its range on the same replica, and so waits for nothing more. It is
    /// not encoded, so only a front can set it.</summary>
    internal bool IsChecked { get; init; }
}

/// <summary>Ends a watch. Changes that are on their way may still come.</summary>
internal sealed record CancelWatch(long Id) : IClientMessage;

/// <summary>How a watch goes.</summary>
internal enum WatchStatus
{
    /// <summary>It goes on.</summary>
    Done = 0,

    /// <summary>It has ended: this node may not tell any more. Go on at another one.</summary>
    NotAlive = 1,

    /// <summary>It has ended: history does not reach back to where it should go on. The answer's revision is the first
    /// that can be watched.</summary>
    Compacted = 2,

    /// <summary>There is none: the request breaks a limit or lacks a permission, as the text says. An open watch ends
    /// this way when its permission is revoked.</summary>
    Invalid = 3,

    /// <summary>There is none: too many watch here. Try again after a while, or elsewhere.</summary>
    Busy = 4,

    /// <summary>The watch was not started: it is for a different cluster.</summary>
    OtherStore = 5,
}

/// <summary>A change of a key.</summary>
/// <param name="Item">The key as it is after it: of a deletion without a value, with version 0, and its revision as
/// <see cref="KeyValue.ModRevision"/>.</param>
/// <param name="Previous">The version before, if that was asked for and there was one.</param>
internal readonly record struct WatchChange(KeyValue Item, KeyValue? Previous = null)
{
    /// <summary>Set on a node if other watches get the same change.</summary>
    internal Wire.SharedChange? Shared { get; init; }

    /// <inheritdoc/>
    public bool Equals(WatchChange other) => Item == other.Item && Previous == other.Previous;

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Item, Previous);
}

/// <summary>What a node tells of one watch.</summary>
/// <param name="Id">The watch; 0: of all that are up to date on this connection.</param>
/// <param name="Status">Whether it goes on.</param>
/// <param name="Changes">In the order of their revisions.</param>
/// <param name="Revision">All changes up to this revision have been told. Those above it in <paramref name="Changes"/>
/// are not all of their revision yet.</param>
/// <param name="Text">What is wrong, if <see cref="WatchStatus.Invalid"/>.</param>
/// <param name="Error">Why it was refused, if users and roles are the reason.</param>
internal sealed record WatchAnswer(
    long Id, WatchStatus Status, IReadOnlyList<WatchChange> Changes, long Revision, string? Text = null,
    AccessError Error = AccessError.None);

/// <summary>What a node tells one client of its watches.</summary>
/// <param name="Answers">At least one.</param>
/// <param name="View">Where to go instead, or whose store it is.</param>
internal sealed record WatchReplies(IReadOnlyList<WatchAnswer> Answers, ClusterView? View = null) : IClientMessage;
