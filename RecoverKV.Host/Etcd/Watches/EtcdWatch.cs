using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Etcd;

/// <summary>One watch of a <see cref="WatchSession"/>. Not thread-safe.</summary>
/// <param name="id">Its id in the stream.</param>
/// <param name="request">What the client asked for.</param>
/// <param name="range">Its keys.</param>
/// <param name="from">The first revision that it reports.</param>
internal sealed class EtcdWatch(long id, Api.WatchCreateRequest request, KeyRange range, long from)
{
    // The changes of a revision that has not arrived completely.
    private readonly List<WatchChange> _partial = [];

    /// <summary>Its id in the stream.</summary>
    public long Id { get; } = id;

    /// <summary>What the client asked for.</summary>
    public Api.WatchCreateRequest Request { get; } = request;

    /// <summary>The id of its latest native watch.</summary>
    public long NativeId { get; private set; }

    /// <summary>Whether the replica has confirmed that native watch.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Every event up to this revision has been returned.</summary>
    public long Complete { get; private set; } = from - 1;

    /// <summary>Whether it has had no event since the last periodic progress notification.</summary>
    public bool IsIdle { get; set; } = true;

    /// <summary>The request for a native watch that continues after <see cref="Complete"/>.</summary>
    public WatchRequest Start(long nativeId)
    {
        _partial.Clear();
        (NativeId, IsRunning) = (nativeId, false);
        return new WatchRequest(
            nativeId, range, Complete + 1, Request.PrevKv,
            Request.Filters.Contains(Api.WatchCreateRequest.Types.FilterType.Noput),
            Request.Filters.Contains(Api.WatchCreateRequest.Types.FilterType.Nodelete));
    }

    /// <summary>The native watch has ended.</summary>
    public void Interrupt() => IsRunning = false;

    /// <summary>Takes a native response, and returns the events of the revisions that are now complete. Clients resume
    /// after the last revision that they have seen, so a revision is never returned in parts.</summary>
    public Api.Event[] Take(WatchAnswer answer)
    {
        IsRunning = true;
        Complete = Math.Max(Complete, answer.Revision);
        _partial.AddRange(answer.Changes);
        var count = _partial.FindLastIndex(change => change.Item.ModRevision <= Complete) + 1;
        Api.Event[] events = [.. _partial.Take(count).Select(Responses.Event)];
        _partial.RemoveRange(0, count);
        IsIdle &= count == 0;
        return events;
    }
}
