using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Watches;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>One watch of a <see cref="WatchSession"/>. Not thread-safe.</summary>
/// <param name="id">Its id in the stream.</param>
/// <param name="request">What the client asked for.</param>
/// <param name="range">Its keys.</param>
/// <param name="from">The first revision that it reports.</param>
internal sealed class EtcdWatch(long id, Api.WatchCreateRequest request, KeyRange range, long from)
{
    private const int FragmentBytes = 2 * 1024 * 1024;

    // A response of this size is encoded in one step. The rest is for its header.
    private const int ResponseBytes = CallBudget.Small - 1024;

    // The changes of a revision that has not arrived completely.
    private readonly List<WatchChange> _partial = [];
    private readonly bool _withoutPuts = request.Filters.Contains(Api.WatchCreateRequest.Types.FilterType.Noput);
    private long _lastEvent = from - 1;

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

    /// <summary>Whether it has passed a revision since its last event. Older Go clients resume at the revision of a
    /// notification, and would otherwise get that event again.</summary>
    public bool HasAdvanced => Complete > _lastEvent;

    /// <summary>How many changes it holds of a revision that has not arrived completely.</summary>
    public int PartialChanges => _partial.Count;

    /// <summary>Whether it has had no event since the last periodic progress notification.</summary>
    public bool IsIdle { get; set; } = true;

    /// <summary>When it began or had its last event, in monotonic milliseconds.</summary>
    public long ActiveAt { get; private set; } = Environment.TickCount64;

    /// <summary>The request for a native watch that continues after <see cref="Complete"/>.</summary>
    /// <param name="nativeId">Its id.</param>
    /// <param name="isChecked">See <see cref="WatchRequest.IsChecked"/>.</param>
    public WatchRequest Start(long nativeId, bool isChecked)
    {
        _partial.Clear();
        (NativeId, IsRunning) = (nativeId, false);
        return new WatchRequest(
            nativeId, Range, Complete + 1, Request.PrevKv, _withoutPuts && !Request.PrevKv,
            Request.Filters.Contains(Api.WatchCreateRequest.Types.FilterType.Nodelete))
        {
            IsChecked = isChecked,
        };
    }

    /// <summary>The native watch has ended.</summary>
    public void Interrupt() => IsRunning = false;

    /// <summary>Takes a native response, and returns the events of the revisions that are now complete. Clients resume
    /// after the last revision that they have seen, so a revision is never returned in parts.</summary>
    public List<WatchChange> Take(WatchAnswer answer)
    {
        IsRunning = true;
        Complete = Math.Max(Complete, answer.Revision);
        _partial.AddRange(answer.Changes);
        var events = new List<WatchChange>(_partial.Count);
        var count = 0;
        for (; count < _partial.Count && _partial[count].Item.ModRevision <= Complete; count++)
        {
            if (!_withoutPuts || _partial[count].Item.Version == 0)
                events.Add(WithPreviousRevision(_partial[count]));
        }

        _partial.RemoveRange(0, count);
        // An idle watch must not keep the array of its largest response.
        if (_partial.Count == 0) _partial.Capacity = 0;
        if (events.Count > 0)
            (IsIdle, ActiveAt, _lastEvent) = (false, Environment.TickCount64, events[^1].Item.ModRevision);
        return events;
    }

    /// <summary>The next response with some of the events that <see cref="Take"/> has returned, without its header. It
    /// ends with a revision, unless it is a fragment.</summary>
    /// <param name="events">The events.</param>
    /// <param name="sent">How many of them are in responses.</param>
    /// <param name="revision">The revision for the header.</param>
    public Api.WatchResponse NextResponse(List<WatchChange> events, ref int sent, out long revision)
    {
        var list = new EventList();
        var response = new Api.WatchResponse { WatchId = Id, Changes = list };
        revision = Complete;
        for (list.Add(events[sent++]); sent < events.Count; list.Add(events[sent++]))
        {
            var (last, next) = (events[sent - 1].Item, events[sent]);
            var bytes = (long)list.Size + EventList.SizeOf(next);
            var continues = last.ModRevision == next.Item.ModRevision;
            if (continues ? !Request.Fragment || bytes <= FragmentBytes : bytes <= ResponseBytes) continue;
            (response.Fragment, revision) = (continues, last.ModRevision);
            break;
        }

        return response;
    }

    // Nested transactions can put a key and then delete it. etcd reports the version before that put with both events,
    // so the native watch includes puts even if the client has filtered them out.
    private WatchChange WithPreviousRevision(WatchChange change) =>
        change.Previous is { } put && put.ModRevision == change.Item.ModRevision
            ? new WatchChange(change.Item, FirstChange(put).Previous)
            : change;

    private WatchChange FirstChange(KeyValue put) =>
        _partial.First(change => change.Item.ModRevision == put.ModRevision && change.Item.Key == put.Key);
}
