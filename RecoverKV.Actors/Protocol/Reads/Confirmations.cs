namespace RecoverKV.Actors.Protocol.Reads;

/// <summary>
/// R5: asks the members whether the accepted view, which has been active, is still the newest. A later view needs the
/// promises of a majority of them. If a majority has made none, no later view was active when the request was sent.
/// Not thread-safe.
/// </summary>
internal sealed class Confirmations(ProtocolContext context, ReplicaLog log)
{
    // Every so many requests go to all members, to find the quickest again.
    private const int SurveyEvery = 64;

    private static readonly TimeSpan MinTimeout = TimeSpan.FromMilliseconds(5);

    // The majority that was the first to confirm the latest confirmed request.
    private readonly List<MemberId> _quickest = [];

    // The latest request that each member has confirmed. That holds for later views too, whose epochs are higher.
    private readonly Dictionary<NodeId, (MemberId Member, long Number)> _replies = [];
    private readonly Queue<(long Number, TimeSpan SentAt)> _open = new();
    private TimeSpan _roundTrip;

    /// <summary>The latest request that a majority has confirmed.</summary>
    public long Confirmed { get; private set; }

    /// <summary>The time after which the latest request must go to all members; null if it has.</summary>
    public TimeSpan? Timeout { get; private set; }

    /// <summary>Asks the quickest majority. All members are asked for a lease, or if a request is overdue.</summary>
    public void Request(long number, TimeSpan lease)
    {
        var timeout = Times.Min(MinTimeout + 2 * _roundTrip, context.Options.HeartbeatInterval);
        var isOverdue = _open.TryPeek(out var oldest) && context.Now - oldest.SentAt >= (Timeout ?? timeout);
        var asksFew = lease == TimeSpan.Zero && !isOverdue && number % SurveyEvery != 0
            && _quickest.Count >= log.View.Majority && _quickest.TrueForAll(log.View.HasMember);
        if (number > 0)
        {
            Timeout = asksFew ? timeout : null;
            _open.Enqueue((number, context.Now));
        }

        var request = new Confirm(context.Options.Run, number);
        if (lease > TimeSpan.Zero)
            request = request with { Epoch = log.View.Epoch, Clock = context.Now, Lease = lease };
        foreach (var member in log.View.Members)
        {
            if (member.Node != context.Self.Node && (!asksFew || _quickest.Exists(one => one.Node == member.Node)))
                context.Send(member.Node, request);
        }

        Count(context.Self, number);
    }

    public void OnReply(MemberId from, ConfirmReply reply)
    {
        if (reply.Run == context.Options.Run && reply.Epoch <= log.View.Epoch && log.View.HasMember(from))
            Count(from, reply.Number);
    }

    /// <summary>A majority has acknowledged a heartbeat after this replica's clock showed this reading. That confirms
    /// the earlier requests even if it reaches only the sequencer. Only the order of readings matters.</summary>
    public void OnEcho(TimeSpan reading)
    {
        while (_open.TryPeek(out var open) && open.SentAt < reading)
        {
            Confirmed = _open.Dequeue().Number;
            _quickest.Clear();
        }
    }

    private void Count(MemberId from, long number)
    {
        if (number > _replies.GetValueOrDefault(from.Node).Number) _replies[from.Node] = (from, number);
        while (_open.TryPeek(out var open) && HasMajority(open.Number))
        {
            (Confirmed, _roundTrip) = (_open.Dequeue().Number, context.Now - open.SentAt);
            _quickest.Clear();
            foreach (var reply in _replies.Values)
                if (reply.Number >= Confirmed) _quickest.Add(reply.Member);
        }
    }

    private bool HasMajority(long request)
    {
        var count = 0;
        foreach (var (member, number) in _replies.Values)
            if (number >= request && log.View.HasMember(member)) count++;
        return count >= log.View.Majority;
    }
}
