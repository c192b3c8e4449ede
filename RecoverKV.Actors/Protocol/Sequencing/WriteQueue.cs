using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// The writes that a sequencer has accepted and not answered, and among them the queue of those that have no uid yet.
/// A write is identified by its session and number (R9), never by its uid, which a view change can give to another
/// request. Not thread-safe.
/// </summary>
/// <param name="context">The sequencer's context.</param>
internal sealed class WriteQueue(ProtocolContext context)
{
    private readonly ProtocolOptions _options = context.Options;
    private readonly Dictionary<WriteId, OpenWrite> _open = [];
    private readonly Queue<WriteRequest> _queued = new();

    // R13: the node's own requests go first, because keep-alives and the expiry of leases wait for them.
    private readonly Queue<WriteRequest> _own = new();
    private long _openBytes;
    private long _largeBytes;
    private long _arrivals;

    // R16: with the principal, so that a guessed session and number cannot take over another user's response.
    private readonly record struct WriteId(long Session, long Number, Principal? Principal)
    {
        public static WriteId Of(WriteRequest request) => new(request.Session, request.Number, request.Principal);

        public override int GetHashCode() => HashCode.Combine(Session, Number);
    }

    // Without a caller, the write is inherited from an earlier sequencer and nobody has asked for its response here.
    private readonly record struct OpenWrite(ICaller? Caller, WriteRequest Request, long Space, long Arrival);

    /// <summary>How many requests wait for a uid.</summary>
    public int Count => _own.Count + _queued.Count;

    /// <summary>The size of those requests.</summary>
    public long Bytes { get; private set; }

    /// <summary>The memory of all open writes. Each takes about 512 bytes beside its content.</summary>
    public long HeldBytes => _openBytes + 512L * _open.Count;

    /// <summary>By how much the state grows at most when all open writes are applied.</summary>
    public long ReservedSpace { get; private set; }

    private Queue<WriteRequest> First => _own.Count > 0 ? _own : _queued;

    /// <summary>Whether this write of a client does not fit, by the overall bounds or by its share of them.</summary>
    public bool IsFull(Share share, WriteRequest request)
    {
        var maxBytes = _options.WaitingBytes * (IsLarge(request) ? 1 : 2);
        // Small writes do not count against the limit of large ones, because one client's share of them exceeds it.
        return _open.Count >= 2 * _options.WaitingRequests || _openBytes > 2 * maxBytes
            || Count >= _options.WaitingRequests || Bytes > 2 * _options.WaitingBytes || _largeBytes > maxBytes
            || share.Writes >= Share.Of(_options.WaitingRequests) || share.WriteBytes > Share.Of(maxBytes);
    }

    /// <summary>If the write is open, its response will go to this caller instead, and the result is true.</summary>
    public bool TryTakeOver(ICaller caller, WriteRequest request)
    {
        if (!_open.TryGetValue(WriteId.Of(request), out var write)) return false;
        Charge(write, -1);
        Charge(_open[WriteId.Of(request)] = write with { Caller = caller }, 1);
        return true;
    }

    /// <summary>Accepts a write that is not open, and that needs at most this much space.</summary>
    public void Open(ICaller? caller, WriteRequest request, long space)
    {
        ref var write = ref CollectionsMarshal.GetValueRefOrAddDefault(_open, WriteId.Of(request), out var exists);
        if (!exists) Charge(write = new OpenWrite(caller, request, space, ++_arrivals), 1);
    }

    /// <summary>Queues a request for a uid.</summary>
    public void Enqueue(WriteRequest request)
    {
        (request.Session == OwnRequests.Session ? _own : _queued).Enqueue(request);
        CountQueued(request, 1);
    }

    /// <summary>The next queued request.</summary>
    public bool TryPeek([MaybeNullWhen(false)] out WriteRequest request) => First.TryPeek(out request);

    /// <summary>Removes the next queued request from the queue. It stays open.</summary>
    public bool TryDequeue([MaybeNullWhen(false)] out WriteRequest request)
    {
        if (!First.TryDequeue(out request)) return false;
        CountQueued(request, -1);
        return true;
    }

    /// <summary>Removes the requests of one batch from the queue: at least one, whatever its size.</summary>
    public (List<WriteRequest> Requests, long Bytes) DequeueBatch(long maxBytes)
    {
        var requests = new List<WriteRequest>(Math.Min(Count, _options.BatchRequests));
        long bytes = 0;
        while (requests.Count < _options.BatchRequests && First.TryPeek(out var next)
            && (requests.Count == 0 || bytes + next.Encoded.Length <= maxBytes))
        {
            requests.Add(First.Dequeue());
            CountQueued(next, -1);
            bytes += next.Encoded.Length;
            // The batch must still fit into a frame once each entry has its time.
            if (_options.WallClock is not null) maxBytes -= WriteRequestCodec.TimeBytes;
        }

        return (requests, bytes);
    }

    /// <summary>A view begins. The open writes whose entries it did not inherit were never committed, so they are
    /// queued for new uids, in the order of their arrival.</summary>
    /// <param name="inherited">The requests in its log that are not applied yet.</param>
    /// <param name="space">How much space each of them needs.</param>
    public void Requeue(WriteRequest[] inherited, long[] space)
    {
        _own.Clear();
        _queued.Clear();
        Bytes = _largeBytes = 0;
        for (var i = 0; i < inherited.Length; i++) Open(null, inherited[i], space[i]);
        var logged = inherited.Select(WriteId.Of).ToHashSet();
        foreach (var write in _open.Values.OrderBy(write => write.Arrival))
        {
            var id = WriteId.Of(write.Request);
            if (logged.Contains(id)) continue;
            if (write.Caller is null) Close(id);
            else Enqueue(write.Request);
        }
    }

    /// <summary>Sends the response to the client that waits for it, if any, and closes the write.</summary>
    public void Complete(WriteRequest request, WriteAnswer answer)
    {
        if (Close(WriteId.Of(request)) is { } caller) context.Emit(Effect.AnswerWrite.To(caller, request, answer));
    }

    /// <summary>Closes a write without a result.</summary>
    public void Refuse(WriteRequest request, WriteStatus status, string? reason = null)
    {
        if (Close(WriteId.Of(request)) is { } caller) context.Refuse(caller, request, status, reason);
    }

    /// <summary>Closes all writes without a result.</summary>
    public void RefuseAll(WriteStatus status)
    {
        foreach (var write in _open.Values) Refuse(write.Request, status);
    }

    private bool IsLarge(WriteRequest request) => request.Encoded.Length > _options.SmallWriteBytes;

    private void CountQueued(WriteRequest request, int sign)
    {
        Bytes += sign * request.Encoded.Length;
        if (IsLarge(request)) _largeBytes += sign * request.Encoded.Length;
    }

    private ICaller? Close(WriteId id)
    {
        if (!_open.Remove(id, out var write)) return null;
        Charge(write, -1);
        return write.Caller;
    }

    private void Charge(OpenWrite write, int sign)
    {
        var bytes = sign * write.Request.Encoded.Length;
        _openBytes += bytes;
        ReservedSpace += sign * write.Space;
        if (write.Caller is not { Share: var share }) return;
        share.Writes += sign;
        share.WriteBytes += bytes;
    }
}
