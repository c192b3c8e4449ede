using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage.HistoryFiles;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// R13: copies the history files that this replica lacks, once it is in service. It asks each peer once that it
/// exchanges heartbeats with, so a follower asks its sequencers, and a sequencer its followers. The newest file comes
/// first, and each is of use at once. Only the replica's actor uses it, and hands back each
/// <see cref="HistoryRequests.Step"/>.
/// </summary>
internal sealed class HistoryCopy(
    ReplicaCore core, DiskHistory history, IActorRef self, Action<NodeId, PeerMessage> send, ILoggingAdapter log)
{
    // One part is on its way at a time. Its size follows the link, so that heartbeats do not wait behind it.
    private const int SmallPart = 32 * 1024, LargePart = 1024 * 1024;
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(50), Patience = TimeSpan.FromSeconds(2);

    // The requests for one part, and the copies that may fail before any of them adds a file.
    private const int MaxRequests = 10, MaxRetries = 5;

    private readonly HashSet<MemberId> _known = [];
    private readonly Queue<NodeId> _unasked = new();
    private Run? _run;
    private int _retries;

    // A response to an earlier run of this replica must not match.
    private long _id = Random.Shared.NextInt64(MessageValidator.Most / 2);

    /// <summary>Whether a peer may still have to send files.</summary>
    public bool IsActive => _run is not null || _unasked.Count > 0;

    /// <summary>Whether files are arriving, which waits for no peer's own copy.</summary>
    public bool IsReceiving => _run?.Files is not null;

    /// <summary>Heartbeats and their acknowledgements show which peers can serve files.</summary>
    public void Heard(Header header, PeerMessage message)
    {
        var version = (message as Heartbeat)?.Version ?? (message as HeartbeatAck)?.Version;
        if (version >= Header.HistoryVersion && header.Cluster == core.Cluster && _known.Add(header.From))
            _unasked.Enqueue(header.From.Node);
    }

    public void Tick(TimeSpan now)
    {
        if (_run is { AskedAt: { } askedAt } run && now - askedAt > Patience)
        {
            run.PartBytes = SmallPart;
            if (run.Requests < MaxRequests) Ask(run);
            else End(run, mayRetry: true);
        }

        if (_run is not null || _unasked.Count == 0 || !history.IsOpen || !core.Serves(now)) return;
        var peer = _unasked.Dequeue();
        if (history.Gap is { } gap) Ask(_run = new Run(peer, gap));
        else _unasked.Clear();
    }

    public void Take(NodeId from, HistoryPart part)
    {
        if (_run is not { AskedAt: { } askedAt } run || (from, part.Id) != (run.Peer, _id)) return;
        run.Requests = 0;
        // A tick repeats the request.
        if (part.IsEarly) return;
        var isQuick = ReplicaContext.Now - askedAt < Quick;
        run.PartBytes = Math.Clamp(isQuick ? run.PartBytes * 2 : run.PartBytes / 2, SmallPart, LargePart);
        run.AskedAt = null;
        _id++;
        // The peer has no older files, or has deleted this one meanwhile.
        if (part.Bytes.IsEmpty) End(run, mayRetry: run.Files is not null);
        else if (run.Files is null) List(run, part.Bytes);
        else
        {
            // The peer's newest file may have grown.
            var (file, offset) = (run.Files.Peek(), run.Offset);
            var bytes = part.Bytes[..(int)Math.Min(part.Bytes.Length, file.Length - offset)];
            run.Offset += bytes.Length;
            Then(history.Receive(offset, bytes), isStored =>
            {
                if (!isStored) End(run, mayRetry: true);
                else if (run.Offset < file.Length) Ask(run);
                else Then(history.Prepend(file, run.Gap), left => Added(run, left));
            });
        }
    }

    private void List(Run run, ReadOnlyMemory<byte> index)
    {
        try
        {
            run.Files = new(HistoryFileCodec.DecodeIndex(index).Files);
        }
        catch (FormatException)
        {
            run.Files = [];
        }

        AskForOlder(run);
    }

    private void Added(Run run, HistoryGap? left)
    {
        if (left is null)
        {
            End(run, mayRetry: true);
            return;
        }

        if (left.UpTo < run.Gap.UpTo) _retries = 0;
        (run.Gap, run.Offset) = (left, 0);
        run.Files!.Pop();
        AskForOlder(run);
    }

    private void AskForOlder(Run run)
    {
        if (run.Files!.TryPeek(out var file) && history.Gap is not null && history.HasSpaceFor(file.Length)) Ask(run);
        else End(run, mayRetry: false);
    }

    private void Ask(Run run)
    {
        (run.AskedAt, run.Requests) = (ReplicaContext.Now, run.Requests + 1);
        send(run.Peer, new FetchHistory(_id, history.StartUid, run.First.UpTo)
        {
            Name = run.Files?.Peek() is { } file ? (file.After, file.Number) : null,
            Offset = run.Offset,
            MaxBytes = run.PartBytes,
        });
    }

    private void End(Run run, bool mayRetry)
    {
        _run = null;
        _id++;
        if (run.Files is not null) history.DropCopy();
        if (mayRetry && _retries++ < MaxRetries) _unasked.Enqueue(run.Peer);
        if (run.Gap.UpTo == run.First.UpTo) return;
        var (first, last) = (run.Gap.UpTo + 1, run.First.UpTo);
        log.Write(
            LogEvents.HistoryCopied, $"Copied the key history of revisions {first} to {last} from {run.Peer}",
            ("peer", run.Peer.Name), ("firstRevision", first), ("lastRevision", last));
    }

    private void Then<T>(Task<T> work, Action<T> then) =>
        work.PipeTo(self, success: result => new HistoryRequests.Step(() => then(result)));

    // The copy from one peer.
    private sealed class Run(NodeId peer, HistoryGap first)
    {
        public NodeId Peer => peer;

        public HistoryGap First { get; } = first;

        public HistoryGap Gap { get; set; } = first;

        /// <summary>Those that are left, the newest on top; null until the peer has listed them.</summary>
        public Stack<IndexEntry>? Files { get; set; }

        public long Offset { get; set; }

        public int PartBytes { get; set; } = SmallPart;

        /// <summary>Null while the disk works.</summary>
        public TimeSpan? AskedAt { get; set; }

        public int Requests { get; set; }
    }
}
