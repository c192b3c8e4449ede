namespace RecoverKV.Simulation.Cluster;

/// <summary>Delivery from one actor to another in the same process: each message once and in order, after a random
/// delay.</summary>
internal sealed class Mailbox(SimulatedCluster cluster, Prng random)
{
    private readonly Queue<(TimeSpan PostedAt, TimeSpan DueAt, Action Deliver)> _messages = new();
    private TimeSpan _stalledUntil;

    /// <summary>For how long the oldest message has been waiting.</summary>
    public TimeSpan Lag => _messages.TryPeek(out var oldest) ? Now - oldest.PostedAt : TimeSpan.Zero;

    private TimeSpan Now => cluster.Scheduler.Now;

    public void Post(Action deliver)
    {
        var delay = random.Between(TimeSpan.Zero, cluster.Scenario.MaxMailboxDelay);
        _messages.Enqueue((Now, Now + delay, deliver));
        if (_messages.Count == 1) cluster.Scheduler.After(delay, DeliverOldest);
    }

    /// <summary>Nothing is delivered for this time, or until the faults end.</summary>
    public void Stall(TimeSpan time) =>
        _stalledUntil = Now + time < cluster.Scenario.FaultsEnd ? Now + time : cluster.Scenario.FaultsEnd;

    private void DeliverOldest()
    {
        if (Now < _stalledUntil)
        {
            cluster.Scheduler.After(_stalledUntil - Now, DeliverOldest);
            return;
        }

        var deliver = _messages.Dequeue().Deliver;
        if (_messages.TryPeek(out var next)) cluster.Scheduler.After(next.DueAt - Now, DeliverOldest);
        deliver();
    }
}
