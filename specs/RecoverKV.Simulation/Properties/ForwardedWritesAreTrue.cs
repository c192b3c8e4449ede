using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R17: a forwarded write is executed at most once, for its own principal. Its front gets the log's result,
/// if it wishes only after its replica has applied it, and a refusal only if the write is never executed.</summary>
internal sealed class ForwardedWritesAreTrue(SimulatedCluster cluster, AnsweredUids answered) : Property(cluster)
{
    protected override string Name => "Forwarded writes are answered truly";

    public override void OnFrontAnswer(SimulatedNode node, ReplicaCore core, FrontWrite write, Effect.CallEnded end)
    {
        Hold(write.End is null, $"{node.Id} ends {Words.Of(write.Body)} twice");
        if (end.Answer is not { Uid: > 0 } answer) return;
        var result = write.Names.Contains((answer.Session, answer.Number))
            ? Cluster.Committed.ResultOf(answer.Session, answer.Number)
            : null;
        Hold((result?.Uid, result?.Plain.Status) == (answer.Uid, answer.Status),
            $"{node.Id} answers {Words.Of(answer)}, but the log has {result?.Plain.Status} at uid {result?.Uid}");
        Hold(answer.Previous.Length == 0 || Values.Same(result!.Plain.Previous, answer.Previous),
            $"{node.Id} answers {Words.Of(answer)} with other previous versions than the log's");
        answered.Raise(answer.Uid);
        // A replica that has left is no longer its node's.
        if (write.Promise == WritePromise.AppliedHere && core == node.Core && core.Applied.Value < answer.Uid)
            throw new ViolationException(
                "A node has applied what it answers", $"{node.Id} answers {Words.Of(answer)} at uid {core.Applied}");
    }

    public override void AtEnd()
    {
        foreach (var write in Cluster.Clients.OfType<FrontClient>().SelectMany(client => client.Writes))
        {
            var uids = write.Names.Select(name => Cluster.Committed.ResultOf(name.Session, name.Number)?.Uid)
                .OfType<long>().ToList();
            if (uids.Count > 1)
                throw new ViolationException(
                    "A request takes effect at most once", $"a forwarded write is {string.Join(" and ", uids)}");
            if (uids is not [var uid]) continue;
            // R9: a front reports the outcome of a write with a forgotten response as unknown.
            var isForgotten = Cluster.Scenario.IsShortOfResults && write.End?.Answer?.Status == WriteStatus.Expired;
            Hold(isForgotten || write.End is not ({ Answer: null, MayBeApplied: false } or { Answer.Uid: 0 }),
                $"uid {uid} is reported as not applied: {write.End}");
            if (Cluster.Committed.At(uid).Request.Principal is { } logged && logged != write.Principal)
                throw new ViolationException(
                    "A write has its caller's rights", $"uid {uid} of {write.Principal} is logged for {logged}");
        }
    }
}
