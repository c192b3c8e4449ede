using System.Threading.Channels;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Watches;

/// <summary>Events that came together, for the application.</summary>
internal sealed record WatchBatch(WatchEvent[] Events, long Bytes);

/// <summary>
/// A watch of the application, over all nodes where it is continued. What is told is put together to whole revisions,
/// and waits for the application. But for <see cref="Batches"/>, guarded by the lock of the <see cref="WatchKeeper"/>.
/// </summary>
internal sealed class OpenWatch(KeyRange range, WatchOptions options)
{
    /// <summary>With more events than that waiting, nothing more is asked for.</summary>
    internal const int MaxEvents = 16 * 1024;

    private static readonly KeyValue s_noKey = new(default, default, 0, 0, 0, 0, 0);

    private readonly Channel<WatchBatch> _batches = Channel.CreateUnbounded<WatchBatch>(
        new UnboundedChannelOptions { SingleReader = true, AllowSynchronousContinuations = true });

    /// <summary>Of revisions that may have more.</summary>
    private readonly List<WatchEvent> _incomplete = [];

    private long _incompleteBytes;
    private int _waitingEvents;
    private long _waitingBytes;
    private bool _hasBegun;
    private bool _isUpToDate;

    /// <summary>What the application has not taken yet, and in the end why nothing more comes. A wait for it completes
    /// under the keeper's lock, and not on the thread pool.</summary>
    internal ChannelReader<WatchBatch> Batches => _batches.Reader;

    /// <summary>The first revision that the application was not told completely; 0: what comes from now on.</summary>
    internal long Next { get; private set; } = options.FromRevision;

    /// <summary>The node that tells it now; null while none does.</summary>
    internal NodeRoute? Node { get; set; }

    /// <summary>Its id there: another one each time.</summary>
    internal long Id { get; set; }

    /// <summary>When that node was asked to.</summary>
    internal long AskedAt { get; set; }

    /// <summary>The node before, which is asked last.</summary>
    internal NodeRoute? Left { get; set; }

    /// <summary>How many nodes failed to go on with it in a row.</summary>
    internal int Failures { get; set; }

    /// <summary>How many of those did not begin it in time.</summary>
    internal int Timeouts { get; set; }

    /// <summary>Not asked for before this.</summary>
    internal long PausedUntil { get; set; }

    /// <summary>Too much waits for the application: nothing is asked for until it has taken all.</summary>
    internal bool IsHeld { get; set; }

    /// <summary>Whether too much waits. A single revision that is larger must be there as a whole all the
    /// same.</summary>
    internal bool IsFull =>
        _waitingEvents > 0
        && (_waitingEvents + _incomplete.Count > MaxEvents
            || _waitingBytes + _incompleteBytes > options.BufferBytes);

    /// <summary>Whether the application has taken all.</summary>
    internal bool IsEmpty => _waitingEvents == 0;

    internal WatchRequest Request(Guid store) => new(
        Id, range, Next, options.Previous, options.WithoutPuts, options.WithoutDeletes, store);

    /// <summary>Its node told something.</summary>
    internal void Take(WatchAnswer answer)
    {
        if (_isUpToDate && answer.Changes.Count == 0) ReportCurrentAt(answer.Revision);
        // By this a node says that it has begun.
        _isUpToDate |= answer.Changes.Count == 0;
        if (Next == 0)
        {
            // Where now is, a node says before it tells anything.
            if (answer.Changes.Count > 0) return;
            Next = answer.Revision + 1;
        }

        if (!_hasBegun && options.Progress) Offer([Progress(Next - 1)], 0);
        _hasBegun = true;
        foreach (var change in answer.Changes)
        {
            if (change.Item.ModRevision < Next) continue;
            var told = EventOf(change);
            _incompleteBytes += SizeOf(told);
            _incomplete.Add(told);
        }

        Complete(answer.Revision);
    }

    /// <summary>All changes up to this revision have been told.</summary>
    internal void Complete(long revision)
    {
        if (revision < Next) return;
        Next = revision + 1;
        var count = _incomplete.FindIndex(e => e.Revision > revision);
        if (count < 0) count = _incomplete.Count;
        if (count == 0)
        {
            if (options.Progress) Offer([Progress(revision)], 0);
            return;
        }

        WatchEvent[] events = [.. _incomplete.Take(count)];
        _incomplete.RemoveRange(0, count);
        long bytes = 0;
        for (var i = 0; i < count; i++)
        {
            bytes += SizeOf(events[i]);
            if (i == count - 1 || events[i + 1].Revision > events[i].Revision)
                events[i] = events[i] with { IsLast = true };
        }

        _incompleteBytes -= bytes;
        // What comes next may be long in coming.
        if (options.Progress && events[^1].Revision < revision) events = [.. events, Progress(revision)];
        Offer(events, bytes);
    }

    /// <summary>Whether what is told of all watches of a connection is told of this one, too.</summary>
    internal bool IsUpToDate => _isUpToDate && _incomplete.Count == 0;

    /// <summary>Another node tells it anew from <see cref="Next"/> on.</summary>
    internal void Forget()
    {
        _incomplete.Clear();
        _incompleteBytes = 0;
        (Node, _isUpToDate) = (null, false);
        ReportCurrentAt(WatchOptions.NotServed);
    }

    internal void ReportCurrentAt(long revision) => options.CurrentAt?.Invoke(revision);

    /// <summary>The application took something.</summary>
    internal void Taken(WatchBatch batch)
    {
        _waitingEvents -= batch.Events.Length;
        _waitingBytes -= batch.Bytes;
    }

    /// <summary>Nothing more comes.</summary>
    internal void End(RecoverKvException why) => _batches.Writer.TryComplete(why);

    private void Offer(WatchEvent[] events, long bytes)
    {
        _waitingEvents += events.Length;
        _waitingBytes += bytes;
        _batches.Writer.TryWrite(new WatchBatch(events, bytes));
    }

    private static WatchEvent Progress(long revision) =>
        new(WatchEventKind.Progress, s_noKey, null, revision, true);

    private static long SizeOf(in WatchEvent told) =>
        RangesCodec.SizeOf(told.Item) + (told.Previous is { } previous ? RangesCodec.SizeOf(previous) : 0);

    private static WatchEvent EventOf(in WatchChange change) => new(
        change.Item.Version == 0 ? WatchEventKind.Delete : WatchEventKind.Put, Detach.Of(change.Item),
        change.Previous is { } previous ? Detach.Of(previous) : null, change.Item.ModRevision, false);
}
