using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Forwards;

/// <summary>R17: sends the fronts' keep-alives and other requests about client leases to the sequencer's node, until it
/// answers them. A repetition does no harm. Not thread-safe.</summary>
internal sealed class ForwardedQuestions(ProtocolContext context, ReplicaLog log, SequencerRoute route)
{
    private readonly Dictionary<long, Question> _open = [];
    private long _heartbeats;

    private sealed class Question(IFrontQuestion call, TimeSpan deadline)
    {
        public IFrontQuestion Call => call;
        public TimeSpan Deadline => deadline;
        public TimeSpan DueAt { get; set; } = Times.Never;
        public long SentAfter { get; set; }
        public bool IsRefused { get; set; }
    }

    public bool IsIdle => _open.Count == 0;

    public void Ask(IFrontQuestion call)
    {
        var id = route.NewId();
        Send(id, _open[id] = new Question(call, context.Now + call.Timeout));
    }

    public void OnReply(LeaseReply reply)
    {
        if (!_open.TryGetValue(reply.Id, out var question)) return;
        if (reply is { Status: not ReadStatus.Done, Error: AccessError.None })
        {
            question.IsRefused = true;
            if (question.SentAfter != _heartbeats) Send(reply.Id, question);
        }
        else if (_open.Remove(reply.Id)) context.Emit(new Effect.CallEnded(question.Call) { Leases = reply });
    }

    /// <summary>A refused request is repeated once for each heartbeat, because those follow each other without a pause
    /// until a new sequencer may answer.</summary>
    public void OnHeartbeat(bool isFirst)
    {
        _heartbeats++;
        foreach (var (id, question) in _open)
            if (isFirst || question.IsRefused) Send(id, question);
    }

    /// <summary>Time has passed. With a reason, all calls end.</summary>
    public void Tick(string? end = null)
    {
        foreach (var (id, question) in _open)
        {
            if (end is not null || context.Now >= question.Deadline || question.Call.IsAbandoned)
            {
                _open.Remove(id);
                context.Emit(new Effect.CallEnded(question.Call) { Failure = end ?? route.Silence });
            }
            else if (context.Now >= question.DueAt) Send(id, question);
        }
    }

    private void Send(long id, Question question)
    {
        if (!route.TakesQuestions) return;
        var call = question.Call;
        question.DueAt = context.Now + log.LeaseTime / 2 + context.Timing.ResponseGrace;
        (question.SentAfter, question.IsRefused) = (_heartbeats, false);
        route.Send(new Forwarded(call.Principal, new LeaseRequest(id, call.Question, [call.Lease], log.Cluster)));
    }
}
