using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>One watch of a <see cref="WatchSession"/>. Not thread-safe.</summary>
/// <param name="id">Its id in the stream.</param>
/// <param name="request">What the client asked for.</param>
/// <param name="range">Its keys.</param>
/// <param name="from">The first revision that it reports.</param>
internal sealed class EtcdWatch(long id, Api.WatchCreateRequest request, KeyRange range, long from)
{
    // The changes of a revision that has not arrived completely.
    private readonly List<WatchChange> _partial = [];
    private readonly bool _withoutPuts = request.Filters.Contains(Api.WatchCreateRequest.Types.FilterType.Noput);

    /// <summary>Its id in the stream.</summary>
    public long Id { get; } = id;

    /// <summary>What the client asked for, without the keys, which may be far longer than any stored key.</summary>
    public Api.WatchCreateRequest Request { get; } = new()
    {
        PrevKv = request.PrevKv,
        Fragment = request.Fragment,
        ProgressNotify = request.ProgressNotify,
        Filters = { request.Filters.Where(Enum.IsDefined).Distinct() },
    };

    /// <summary>Its keys.</summary>
    public KeyRange Range { get; } = range;

    /// <summary>The id of its latest native watch.</summary>
    public long NativeId { get; private set; }

    /// <summary>Whether the replica has confirmed that native watch.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Every event up to this revision has been returned.</summary>
    public long Complete { get; private set; } = from - 1;

    /// <summary>How many changes it holds of a revision that has not arrived completely.</summary>
    public int PartialChanges => _partial.Count;

    /// <summary>Whether it has had no event since the last periodic progress notification.</summary>
    public bool IsIdle { get; set; } = true;

    /// <summary>The request for a native watch that continues after <see cref="Complete"/>.</summary>
    public WatchRequest Start(long nativeId)
    {
        _partial.Clear();
        (NativeId, IsRunning) = (nativeId, false);
        return new WatchRequest(
            nativeId, Range, Complete + 1, Request.PrevKv, _withoutPuts && !Request.PrevKv,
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
        var wanted = _partial.Take(count).Where(change => !_withoutPuts || change.Item.Version == 0);
        Api.Event[] events = [.. wanted.Select(WithPreviousRevision).Select(Responses.Event)];
        _partial.RemoveRange(0, count);
        // An idle watch must not keep the array of its largest response.
        if (_partial.Count == 0) _partial.Capacity = 0;
        IsIdle &= events.Length == 0;
        return events;
    }

    // Nested transactions can put a key and then delete it. etcd reports the version before that put with both events,
    // so the native watch includes puts even if the client has filtered them out.
    private WatchChange WithPreviousRevision(WatchChange change) =>
        change.Previous is { } put && put.ModRevision == change.Item.ModRevision
            ? change with { Previous = FirstChange(put).Previous }
            : change;

    private WatchChange FirstChange(KeyValue put) =>
        _partial.First(change => change.Item.ModRevision == put.ModRevision && change.Item.Key == put.Key);
}
