using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R9, R13: what a transaction did and read is what the plain state says, also when it is told again. It is
/// left out only where history does not reach back to it, and cut only where it is larger than a message.</summary>
internal sealed class OutcomesAreTrue(SimulatedCluster cluster) : Property(cluster)
{
    private long _room;

    protected override string Name => "Transactions are answered truly";

    public override void OnWriteAnswer(SimulatedNode node, Attempt attempt, WriteAnswer answer)
    {
        if (attempt.Request!.Command is not Transaction transaction || answer.Status != WriteStatus.Done) return;
        var plain = Cluster.Committed.ResultOf(answer.Session, answer.Number)!.Plain.Outcome!;
        var told = answer.Transaction;
        string Told() => $"{node.Id} tells of the transaction {Words.Of(attempt.Request)} at uid {answer.Uid}";
        Hold(told?.Succeeded == plain.Succeeded, $"{Told()} that it went the other way");
        if (told!.IsOmitted)
        {
            var compacted = Cluster.Committed.PointAt(node.Core!.Applied.Value).Compacted;
            var before = Cluster.Committed.PointAt(answer.Uid - 1).Revision;
            Hold(Math.Min(before, Oldest(transaction)) < compacted,
                $"{Told()} without what it did, which revision {before} has; {compacted} is the first");
            return;
        }

        _room = Cluster.Scenario.Options.AnswerBytes;
        Hold(Same(told, plain), $"{Told()} something else:\n{Words.Of(told)}\nwhere the log has\n{Words.Of(plain)}");
    }

    /// <summary>The oldest revision that it may read.</summary>
    private static long Oldest(Transaction transaction) =>
        transaction.Then.Concat(transaction.Else).Select(Oldest).Append(long.MaxValue).Min();

    private static long Oldest(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Read { Query.Revision: > 0 and var revision } => revision,
        TransactionOperation.Nested nested => Oldest(nested.Transaction),
        _ => long.MaxValue,
    };

    private bool Same(TransactionOutcome told, TransactionOutcome plain) =>
        told.Succeeded == plain.Succeeded && told.Outcomes.Count == plain.Outcomes.Count
        && told.Outcomes.Zip(plain.Outcomes, Same).All(same => same);

    private bool Same(OperationOutcome told, OperationOutcome plain)
    {
        if (told.Count != plain.Count || told.Transaction is null != plain.Transaction is null) return false;
        if (told.Transaction is not null) return Same(told.Transaction, plain.Transaction!);
        for (var i = 0; i < plain.Items.Count; i++)
        {
            var fits = RangesCodec.SizeOf(plain.Items[i]) <= _room;
            if (!fits || i == told.Items.Count) return !fits && told.More && i == told.Items.Count;
            if (!Values.Same(told.Items[i], plain.Items[i])) return false;
            _room -= RangesCodec.SizeOf(plain.Items[i]);
        }

        return told.Items.Count == plain.Items.Count && told.More == plain.More;
    }
}
