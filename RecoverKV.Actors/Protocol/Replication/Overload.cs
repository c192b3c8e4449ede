namespace RecoverKV.Actors.Protocol.Replication;

/// <summary>R18: measures the lateness of the members' nodes, for the <see cref="TimeLimits"/>. Not
/// thread-safe.</summary>
internal sealed class Overload(ProtocolContext context, ReplicaLog log, ElectionTimer timer)
{
    private bool _hadMajority;

    /// <summary>Whether the nodes that are alive no longer include a majority.</summary>
    public bool HasLostMajority { get; private set; }

    /// <summary>The worst lateness, and whether the sequencer's node and a majority are alive.</summary>
    /// <param name="isBusy">Whether the space has steady calls. It then goes by its fastest majority, so that it still
    /// leaves a single slow node behind (R8).</param>
    public (TimeSpan Lateness, bool IsConnected) Measure(bool isBusy)
    {
        if (context.Options.Liveness is not { } liveness || !log.HasView) return default;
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
        return (worst, hasMajority && (timer.HasLostSequencer || context.IsAlive(log.View.Sequencer)));
    }
}
