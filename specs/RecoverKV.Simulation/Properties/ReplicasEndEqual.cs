using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>In the end every replica holds the same data: that of the committed log.</summary>
internal sealed class ReplicasEndEqual(SimulatedCluster cluster) : Property(cluster)
{
    protected override string Name => "Replicas hold the same data";

    public override void AtEnd()
    {
        var expected = Cluster.Committed.State.Keys;
        var members = Cluster.Members;
        foreach (var node in members)
        {
            var core = node.Core!;
            Hold(core.KeyCount == expected.Count, $"{node.Id} has {core.KeyCount} keys of {expected.Count}");
            Hold((core.State.Sessions.Count, core.State.Sessions.Bytes)
                    == (Cluster.Committed.SessionCount, Cluster.Committed.SessionBytes),
                $"{node.Id} has {core.State.Sessions.Count} sessions with {core.State.Sessions.Bytes} bytes of "
                + $"answers, the log {Cluster.Committed.SessionCount} with {Cluster.Committed.SessionBytes}");
            Hold(core.Digest == members[0].Core!.Digest,
                $"{node.Id} has another digest than {members[0].Id}");
            if (expected.IsEmpty) continue;
            var operation = new ClientOperation(Cluster.Clients[0], Cluster.Scheduler.Now, Cluster.Scheduler.Steps);
            core.Read(
                node.Clock, new Attempt(operation, node), ReadConsistency.Stale, new Read(1, [.. expected.Keys]));
            var answer = core.Effects.OfType<Effect.AnswerRead>().Single().Answer;
            Hold(Values.Same(expected.Values, answer.Versions),
                $"{node.Id} holds {Words.Of(answer)}");
        }
    }
}
