using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>A reason to refuse a whole request, with the status that each kind of reply has for it.</summary>
internal sealed class RequestRefusal(WriteStatus write, ReadStatus read, WatchStatus watch, string? writeText = null)
{
    public static readonly RequestRefusal NotAlive =
        new(WriteStatus.NotSequencer, ReadStatus.NotAlive, WatchStatus.NotAlive);

    public static readonly RequestRefusal OtherCluster =
        new(WriteStatus.OtherStore, ReadStatus.OtherStore, WatchStatus.OtherStore);

    public static readonly RequestRefusal Busy =
        new(WriteStatus.Busy, ReadStatus.Busy, WatchStatus.Busy, "the key space is busy");

    public static readonly RequestRefusal Limited = new(
        WriteStatus.Busy, ReadStatus.Busy, WatchStatus.Busy,
        "the key space is busy, or has reached a rate limit, which `recoverkv space set` changes");

    /// <summary>The reply; null for a request whose reply has no such status.</summary>
    public IClientMessage? To(object request, ClusterView? view = null) => request switch
    {
        WriteBatch batch => new WriteReplies(
            [.. batch.Requests.Select(w => new WriteAnswer(w.Session, w.Number, write, 0, [], writeText))], view),
        ReadBatch batch => new ReadReplies([.. batch.Reads.Select(r => new ReadAnswer(r.Id, read, []))], view),
        ScanRequest scan => new ScanReply(scan.Id, read, [], default, view),
        WatchRequest start => new WatchReplies([new WatchAnswer(start.Id, watch, [], 0)], view),
        LeaseRequest leases => new LeaseReply(leases.Id, read, [], view),
        AccessRequest query => new AccessReply(query.Id, read) { View = view },
        _ => null,
    };
}
