namespace RecoverKV.Client.Contracts;

/// <summary>One read of one or several keys, which are all read at the same point of the order of writes.</summary>
/// <param name="Id">Chosen by the client, unique among its open requests; the answer carries it.</param>
/// <param name="Keys">At least one.</param>
internal readonly record struct Read(long Id, Key[] Keys);

/// <summary>Reads that a client gathered into one message.</summary>
/// <param name="Consistency">What each of them promises.</param>
/// <param name="Reads">At least one; together below the frame size.</param>
/// <param name="Cluster">The id of the target cluster; empty while the client does not know it.</param>
internal sealed record ReadBatch(ReadConsistency Consistency, IReadOnlyList<Read> Reads, Guid Cluster = default)
    : IClientMessage;

/// <summary>How a read ended.</summary>
internal enum ReadStatus
{
    /// <summary>Answered.</summary>
    Done = 0,

    /// <summary>This node may not answer now; ask another one of the accompanying view.</summary>
    NotAlive = 1,

    /// <summary>Too many reads wait here. Try again after a while, or elsewhere.</summary>
    Busy = 2,

    /// <summary>The request breaks a limit, as the text says.</summary>
    Invalid = 3,

    /// <summary>A scan's cursor is none of this build's; the scan must start over.</summary>
    CursorLost = 4,

    /// <summary>The request is for a different cluster than the one that the accompanying view names.</summary>
    OtherStore = 5,

    /// <summary>History does not reach back to the revision asked for.</summary>
    Compacted = 6,

    /// <summary>There is no such revision yet, as far as this node knows.</summary>
    RevisionUnknown = 7,
}

/// <summary>The answer to one read.</summary>
/// <param name="Id">The id of the read.</param>
/// <param name="Status">How it ended.</param>
/// <param name="Versions">For each key its version, null if absent; empty unless done.</param>
/// <param name="AgeMilliseconds">
/// 0 for a linearizable read. Else an upper bound of how old the state may be, from the node's last
/// word of the sequencer; -1 if it has had none since it started.
/// </param>
/// <param name="Text">What is wrong with the request, if <see cref="ReadStatus.Invalid"/>.</param>
/// <param name="Error">Why it was refused, if users and roles are the reason.</param>
internal sealed record ReadAnswer(
    long Id, ReadStatus Status, Version?[] Versions, long AgeMilliseconds = 0, string? Text = null,
    AccessError Error = AccessError.None);

/// <summary>Answers to reads of one client, of one or several of its batches.</summary>
/// <param name="Answers">At least one.</param>
/// <param name="View">Where to go instead, when an answer says <see cref="ReadStatus.NotAlive"/>, and whose store it
/// is, when one says <see cref="ReadStatus.OtherStore"/>.</param>
internal sealed record ReadReplies(IReadOnlyList<ReadAnswer> Answers, ClusterView? View = null) : IClientMessage;

/// <summary>
/// Asks for a page of the keys of a range, in their order. Each page is of one point of the order of writes,
/// linearizable or stale as a read is; pages are of different points. A key that is there during the whole scan comes
/// exactly once; one that is written or deleted meanwhile may come with either state.
/// </summary>
/// <param name="Id">Chosen by the client; the answer carries it.</param>
/// <param name="Consistency">What each page promises.</param>
/// <param name="Cursor">Empty for the first page, then what the page before gave. Good on every node.</param>
/// <param name="MaxItems">No more items than this; the node may send fewer.</param>
/// <param name="Cluster">The id of the target cluster; empty while the client does not know it.</param>
/// <param name="Range">Which keys; the same for each page.</param>
/// <param name="Reverse">Whether the last key comes first; the same for each page.</param>
/// <param name="Query">What else is asked: a revision, bounds of revisions, only keys, only their number. Its range,
/// limit and order are not for scans; the same for each page.</param>
/// <param name="History">Asks for the history of the range instead of its keys.</param>
internal sealed record ScanRequest(
    long Id, ReadConsistency Consistency, ReadOnlyMemory<byte> Cursor, int MaxItems, Guid Cluster = default,
    KeyRange Range = default, bool Reverse = false, RangeQuery? Query = null,
    HistoryQuery? History = null) : IClientMessage
{
    /// <summary>Whether an in-sync replica only waits for the writes on its disk. It is not encoded, so only a front
    /// can set it.</summary>
    internal bool IsUnconfirmed { get; init; }
}

/// <summary>A page of a scan.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="Status">How it ended.</param>
/// <param name="Items">In the order of the keys' bytes, or the other way round.</param>
/// <param name="Next">The cursor of the next page; empty at the end.</param>
/// <param name="View">Where to go instead, with <see cref="ReadStatus.NotAlive"/>, and whose store it is, with
/// <see cref="ReadStatus.OtherStore"/>.</param>
/// <param name="Text">What is wrong, if <see cref="ReadStatus.Invalid"/>.</param>
/// <param name="Uid">The point in the order of writes that it shows; 0 unless done, and from builds that did not
/// tell.</param>
/// <param name="Revision">The revision at that point, or the one that was asked for; with
/// <see cref="ReadStatus.Compacted"/> the first that history has.</param>
/// <param name="Count">How many keys there are in the part of the range that this page went through, if only that was
/// asked.</param>
/// <param name="Error">Why it was refused, if users and roles are the reason.</param>
/// <param name="History">The page of the history, if it was asked for and the node supports that.</param>
internal sealed record ScanReply(
    long Id, ReadStatus Status, IReadOnlyList<ScanItem> Items, ReadOnlyMemory<byte> Next, ClusterView? View = null,
    string? Text = null, long Uid = 0, long Revision = 0, long Count = 0, AccessError Error = AccessError.None,
    HistoryPage? History = null) : IClientMessage, IReply
{
    /// <summary>The size of its keys and values.</summary>
    internal long ItemBytes()
    {
        var bytes = 0L;
        foreach (ref readonly var item in Items.Items()) bytes += item.Key.Length + item.Value.Length;
        return bytes;
    }
}
