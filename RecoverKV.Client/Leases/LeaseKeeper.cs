using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Leases;

/// <summary>
/// Keeps leases alive: one message for all that are due, to the sequencer, and again until it is answered. A lease is
/// lost when the sequencer does not know it or refuses to renew it, or when it may have ended without this client
/// having heard. Thread-safe.
/// </summary>
internal sealed class LeaseKeeper(
    ClusterMap map, PendingRequests asks, Action<NodeRoute, IClientMessage> send, Func<long> clock)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, KeptLease> _kept = [];

    /// <summary>What was asked and not answered, by its id.</summary>
    private readonly Dictionary<long, Question> _questions = [];

    private bool _closed;

    /// <summary>Looks after a lease from now on.</summary>
    /// <param name="id">Its id.</param>
    /// <param name="granted">The uid of its grant.</param>
    /// <param name="timeToLive">In milliseconds.</param>
    /// <param name="since">When it was asked for.</param>
    /// <param name="keepAlive">Whether to keep it alive; else it is only told when it is lost.</param>
    internal KeptLease Keep(long id, long granted, long timeToLive, long since, bool keepAlive)
    {
        var lease = new KeptLease(id, granted, timeToLive, since) { NextAt = keepAlive ? 0 : long.MaxValue };
        lock (_gate)
        {
            lease.KeptAlive(since);
            if (_closed) lease.Cancel();
            else Add(lease);
        }

        map.NeedsSweep();
        return lease;
    }

    /// <summary>Changes the time between the renewals of a lease, in milliseconds.</summary>
    internal void RenewEvery(KeptLease lease, long interval)
    {
        lock (_gate)
        {
            lease.Interval = interval;
            lease.KeptAlive(askedAt: 0);
        }
    }

    /// <summary>Whether a lease can be relied on now. After a pause of the process, this does not wait for the next
    /// sweep.</summary>
    internal bool IsValid(KeptLease lease)
    {
        lock (_gate) return !lease.IsCancellationRequested && clock() < lease.EndsAt;
    }

    /// <summary>Whether the whole time to live has passed without a renewal, as after the machine has slept.</summary>
    internal bool IsOverdue(KeptLease lease) => TimeLeft(lease) <= 0;

    /// <summary>The milliseconds until the whole time to live has passed without a renewal.</summary>
    internal long TimeLeft(KeptLease lease)
    {
        lock (_gate) return lease.ExpiresAt - clock();
    }

    /// <summary>A lease is not relied on any more.</summary>
    internal void Release(KeptLease lease)
    {
        lock (_gate) Lose(lease);
        lease.WaitForSignal();
    }

    /// <summary>The sequencer said how a lease is when it was asked to keep it alive.</summary>
    internal void Told(LeaseState state, long askedAt)
    {
        KeptLease? lease;
        lock (_gate)
        {
            if (_kept.TryGetValue(state.Lease, out lease)) Told(lease, state, askedAt);
        }

        lease?.WaitForSignal();
    }

    /// <summary>An answer came; false if it is to nothing that was asked here.</summary>
    internal bool Receive(LeaseReply reply)
    {
        lock (_gate)
        {
            if (!_questions.Remove(reply.Id, out var question)) return false;
            if (reply.Error != AccessError.None)
            {
                Refused(question.Leases, reply);
                return true;
            }

            for (var i = 0; i < question.Leases.Length; i++)
            {
                var lease = question.Leases[i];
                if (reply.Status != ReadStatus.Done) lease.NextAt = Math.Min(lease.NextAt, clock() + Timing.Poll);
                else if (i < reply.Leases.Count && reply.Leases[i].Lease == lease.Id)
                    Told(lease, reply.Leases[i], question.AskedAt);
            }

            if (reply.Status != ReadStatus.Done) map.WantView();
            return true;
        }
    }

    /// <summary>Whether nothing waits for a sweep.</summary>
    internal bool IsIdle
    {
        get
        {
            lock (_gate) return _kept.Count == 0 && _questions.Count == 0;
        }
    }

    /// <summary>Ends what has lived too long, and keeps alive what is due.</summary>
    internal void Sweep(long now)
    {
        var requests = new List<LeaseRequest>();
        NodeRoute? sequencer;
        lock (_gate)
        {
            SweepQuestions(now);
            var due = new List<KeptLease>();
            foreach (var lease in _kept.Values)
            {
                if (lease.EndsAt <= now || map.Replaced is not null) Lose(lease);
                else if (lease.NextAt <= now) due.Add(lease);
            }

            if (due.Count == 0) return;
            var table = map.Table;
            sequencer = table?.Sequencer;
            if (sequencer is not { IsThere: true })
            {
                map.WantView();
                return;
            }

            foreach (var leases in due.Where(lease => !lease.IsSuspect).Chunk(ClientLimits.BatchItems)
                .Concat(due.Where(lease => lease.IsSuspect).Chunk(1)))
            {
                var id = asks.NewId();
                _questions.Add(id, new Question(sequencer, leases, now, sequencer.Losses));
                foreach (var lease in leases) lease.NextAt = now + Retry(lease);
                requests.Add(new(id, LeaseQuestion.KeepAlive, [.. leases.Select(l => l.Id)], table!.View.Cluster));
            }
        }

        foreach (var request in requests) send(sequencer, request);
    }

    /// <summary>No lease is kept alive any more.</summary>
    internal void Close()
    {
        KeptLease[] leases;
        lock (_gate)
        {
            _closed = true;
            leases = [.. _kept.Values];
            _kept.Clear();
        }

        foreach (var lease in leases) lease.Cancel();
        foreach (var lease in leases) lease.WaitForSignal();
    }

    // The node refuses a request as a whole, and does not say which lease is the cause.
    private void Refused(KeptLease[] leases, LeaseReply reply)
    {
        foreach (var lease in leases)
        {
            if (leases.Length > 1 && reply.Error == AccessError.PermissionDenied)
            {
                (lease.IsSuspect, lease.NextAt) = (true, 0);
                continue;
            }

            lease.Refusal = map.Refusal(reply.Error, "The renewal failed", reply.Text);
            Lose(lease);
        }
    }

    private void SweepQuestions(long now)
    {
        foreach (var (id, question) in _questions)
        {
            if (question.To.Losses != question.Losses || question.To.ViewChangedAfter(question.AskedAt))
            {
                // The response may never come, so the next attempt does not wait for it.
                _questions.Remove(id);
                foreach (var lease in question.Leases) lease.NextAt = Math.Min(lease.NextAt, now);
                continue;
            }

            var waited = now - question.AskedAt;
            if (waited >= Timing.ConnectionSilence) _questions.Remove(id);
            if (waited < Timing.WriteRetry || question.To.LastHeard > question.AskedAt) continue;
            question.To.Suspect();
            map.WantView();
        }
    }

    private static int Retry(KeptLease lease) =>
        (int)Math.Clamp(lease.TimeToLive / 10, Timing.Poll, Timing.WriteRetry);

    private void Told(KeptLease lease, LeaseState state, long askedAt)
    {
        lease.IsSuspect = false;
        if (state.TimeToLive == 0) Lose(lease);
        else lease.KeptAlive(askedAt);
    }

    private void Lose(KeptLease lease)
    {
        if (_kept.GetValueOrDefault(lease.Id) == lease) _kept.Remove(lease.Id);
        lease.Cancel();
    }

    private void Add(KeptLease lease)
    {
        // One that had this id has ended: the nodes gave it away again.
        if (_kept.TryGetValue(lease.Id, out var before)) before.Cancel();
        _kept[lease.Id] = lease;
    }

    private sealed record Question(NodeRoute To, KeptLease[] Leases, long AskedAt, int Losses);
}
