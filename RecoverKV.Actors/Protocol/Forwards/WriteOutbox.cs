using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Forwards;

/// <summary>R17: numbers forwarded writes and sends them in batches. Small, large and ordered writes each have their
/// own window, so that none waits for another kind. Not thread-safe.</summary>
internal sealed class WriteOutbox(ProtocolContext context, ReplicaLog log, SequencerRoute route)
{
    private const int Small = 0, Large = 1, Ordered = 2;

    // The slowest link that is assumed, in bytes per millisecond.
    private const int MinLinkRate = 1024;

    private static readonly TimeSpan UnusedSession = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan QuickResponse = TimeSpan.FromMilliseconds(10);

    private readonly ProtocolOptions _options = context.Options;
    private readonly WriteWindow[] _windows = [new(), new(), new()];
    private readonly Dictionary<Principal, Writer> _writers = [];
    private readonly Dictionary<(long Session, long Number), OpenWrite> _numbered = [];
    private long _lastOrder;
    private TimeSpan _sentAt = Times.Never;

    /// <summary>All writes that have not ended.</summary>
    public HashSet<OpenWrite> Open { get; } = [];

    public int Queued { get; private set; }

    public int Numbered => _numbered.Count;

    /// <summary>Whether the queued writes add a half to those in flight, or those seem to be held up.</summary>
    public bool IsWorthAMessage => 2 * Queued >= Numbered || context.Now - _sentAt > QuickResponse;

    public OpenWrite? Find(WriteAnswer answer) => _numbered.GetValueOrDefault((answer.Session, answer.Number));

    public void Add(IFrontWrite call)
    {
        var owner = call.Principal;
        if (!_writers.TryGetValue(owner, out var writer)) _writers[owner] = writer = new Writer(owner);
        var kind = call.Promise == WritePromise.InOrder ? Ordered
            : call.Bytes > _options.BatchBytes / 16 ? Large
            : Small;
        writer.UsedUntil = context.Now + call.Timeout;
        var lane = writer.Lanes[kind] ??= new WriteLane(writer, _windows[kind]);
        Add(new OpenWrite(call, lane, ++_lastOrder, writer.UsedUntil));
    }

    /// <summary>Queues a write. One that has a number goes first, because it may keep others from getting
    /// theirs.</summary>
    public void Enqueue(OpenWrite write)
    {
        if (write.Stage == WriteStage.Queued) return;
        Move(write, WriteStage.Queued);
        var lane = write.Lane;
        lane.Queue.Enqueue(write, write.Request is null ? write.Order : long.MinValue + write.Order);
        if (!lane.HasTurn) lane.Window.Turns.Enqueue(lane);
        lane.HasTurn = true;
    }

    /// <summary>Stops sending a write, and gives up its number.</summary>
    public void Release(OpenWrite write)
    {
        Move(write, WriteStage.None);
        if (write.Request is { } request) _numbered.Remove((request.Session, request.Number));
        write.Request = null;
        if (write.Call is null) write.Writer.IsOpening = false;
    }

    /// <summary>Sends all that may be sent now.</summary>
    public void Send()
    {
        if (Queued == 0 || !route.IsOpen) return;
        foreach (var window in _windows)
            while (Collect(window) is { } batches) route.Send(new ForwardedWrites(batches, context.Self.Node.Name));
    }

    /// <summary>Frees the memory of ended writes and of unused sessions.</summary>
    public void Trim()
    {
        foreach (var (principal, writer) in _writers)
        {
            foreach (var lane in writer.Lanes) lane?.Peek();
            if (context.Now - writer.UsedUntil > UnusedSession) _writers.Remove(principal);
        }
    }

    private void Add(OpenWrite write)
    {
        Open.Add(write);
        Enqueue(write);
    }

    // The batches of one message; null if there are none.
    private List<Forwarded>? Collect(WriteWindow window)
    {
        List<Forwarded>? batches = null;
        var (count, bytes) = (0, 0L);
        bool HasRoom(int more) => window.BytesInFlight < 2L * _options.BatchBytes * _options.BatchesInFlight
            && (count == 0 || count < _options.BatchRequests && bytes + more <= _options.BatchBytes);

        // A lane whose first write does not fit keeps its turn, and so begins the next message.
        for (var turns = window.Turns.Count; turns > 0 && HasRoom(window.Turns.Peek().Peek()?.Bytes ?? 0); turns--)
        {
            var lane = window.Turns.Dequeue();
            // Messages between nodes can overtake each other.
            var isHeld = context.Now < lane.Writer.PausedUntil
                || window == _windows[Ordered] && lane.InFlight > 0 && !route.IsLocal;
            List<WriteRequest>? requests = null;
            while (!isHeld && Next(lane) is { Request: { } request } write && HasRoom(write.Bytes))
            {
                lane.Queue.Dequeue();
                Move(write, WriteStage.InFlight);
                var timeout = log.LeaseTime + TimeSpan.FromMilliseconds(window.BytesInFlight / MinLinkRate);
                write.LostAt = context.Now + context.Timing.ResponseGrace + timeout * ++write.Copies;
                (count, bytes) = (count + 1, bytes + write.Bytes);
                // This node's log must have what the other nodes decode, and none of the caller's memory.
                (requests ??= []).Add(route.IsLocal ? WriteRequestCodec.Decode(request.Encoded) : request);
            }

            lane.HasTurn = lane.Peek() is not null;
            if (lane.HasTurn) window.Turns.Enqueue(lane);
            if (requests is null) continue;
            (bytes, _sentAt) = (bytes + ForwardingCodec.Overhead, context.Now);
            (batches ??= []).Add(new Forwarded(lane.Writer.Principal, new WriteBatch(requests, log.Cluster)));
        }

        return batches;
    }

    // The first write of a lane, with a number if it can have one now.
    private OpenWrite? Next(WriteLane lane)
    {
        var (write, writer) = (lane.Peek(), lane.Writer);
        if (write is not { Request: null, Call: { } call }) return write;
        // A caller may send any of its numbers again, so its session has no low-water mark.
        if (call.Number is { } own) TryNumber(write, own.Session, own.Number, 0);
        else if (writer.Session != 0)
        {
            while (writer.LowWater < writer.NextNumber && !_numbered.ContainsKey((writer.Session, writer.LowWater)))
                writer.LowWater++;
            if (writer.NextNumber - writer.LowWater < _options.Sessions.AnswersPerSession
                && TryNumber(write, writer.Session, writer.NextNumber, writer.LowWater))
                writer.NextNumber++;
        }
        else if (!writer.IsOpening)
        {
            write = new OpenWrite(null, lane, 0, write.Deadline);
            writer.IsOpening = TryNumber(write, 0, route.NewId(), 0);
            if (writer.IsOpening) Add(write);
        }

        return write;
    }

    // A write waits while another one has its number, as when a caller repeats it.
    private bool TryNumber(OpenWrite write, long session, long number, long lowWater)
    {
        if (!_numbered.TryAdd((session, number), write)) return false;
        write.Request = write.Call?.Encode(session, number, lowWater) ?? WriteRequestCodec.Create(0, number, 0, []);
        return true;
    }

    private void Move(OpenWrite write, WriteStage stage)
    {
        Count(write, -1);
        write.Stage = stage;
        Count(write, 1);
    }

    private void Count(OpenWrite write, int sign)
    {
        if (write.Stage == WriteStage.Queued) Queued += sign;
        if (write.Stage != WriteStage.InFlight) return;
        write.Lane.InFlight += sign;
        write.Lane.Window.BytesInFlight += sign * write.Bytes;
    }
}
