namespace RecoverKV.Actors.Protocol.Replication;

/// <summary>R18: derives a replica's <see cref="ProtocolContext.Grace"/> from the lateness of its members' nodes. Not
/// thread-safe.</summary>
internal sealed class Overload(ProtocolContext context, ReplicaLog log, ElectionTimer timer)
{
    // A request and its response wait several times on each node, and an echo takes three round trips.
    private const int Waits = 20;

    // In lease times.
    private const int MaxGrace = 15;

    private bool _hadMajority;

    /// <summary>Whether the nodes that are alive no longer include a majority.</summary>
    public bool HasLostMajority { get; private set; }

    /// <param name="isBusy">Whether the space has steady calls. It then goes by its fastest majority, so that it still
    /// leaves a single slow node behind (R8).</param>
    public void Update(bool isBusy)
    {
        if (context.Options.Liveness is not { } liveness || !log.HasView) return;
        var (alive, timely, worst) = (0, 0, TimeSpan.Zero);
        foreach (var member in log.View.Members)
        {
            if (!context.IsAlive(member.Node)) continue;
            alive++;
            var lateness = liveness.LatenessOf(member.Node);
            if (lateness < context.Options.HeartbeatInterval) timely++;
            else worst = Times.Max(worst, lateness);
        }

        var hasMajority = alive >= log.View.Majority;
        (HasLostMajority, _hadMajority) = (_hadMajority && !hasMajority, _hadMajority || hasMajority);
        if (isBusy && timely >= log.View.Majority) worst = default;
        context.Grace = Times.Min(Waits * worst, MaxGrace * context.Options.Lease);
        var isConnected = hasMajority && (timer.HasLostSequencer || context.IsAlive(log.View.Sequencer));
        context.ViewGrace = isConnected ? context.Grace : TimeSpan.Zero;
    }
}
