using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>Answers <see cref="TransactionQuery"/> messages in steps, between which the replica handles other inputs.
/// Used by one actor.</summary>
/// <param name="state">The replica's state.</param>
/// <param name="audit">The node's audit log.</param>
/// <param name="context">The replica's actor.</param>
internal sealed class TransactionQueries(KeyValueState state, AuditLog audit, IActorContext context)
{
    // In the units of TransactionRun.Steps: a few milliseconds.
    private const int StepCost = 4096;

    /// <summary>The actor's message to itself for the next step of a query.</summary>
    public sealed record Step(
        TransactionQuery Query, IActorRef Sender, TransactionRun Run, IEnumerator<int> Steps);

    /// <summary>Begins a query of the current sender.</summary>
    public void Begin(TransactionQuery query)
    {
        var (sender, principal) = (context.Sender, IConnection.PrincipalOf(context.Sender));
        if (state.RulesFor(principal).Check(query.Transaction) is { } denial)
        {
            audit.Replied(principal, IConnection.OriginOf(sender), denial.Error, denial.Text);
            Reply(query, sender, WriteStatus.Invalid, denial: denial);
        }
        else if (query.Revision > state.Revision) Reply(query, sender, WriteStatus.RevisionUnknown);
        else if (query.Revision < state.Compacted) Reply(query, sender, WriteStatus.Compacted);
        else
        {
            var run = state.RunOnHistory(query.Revision);
            var steps = run.Steps(query.Transaction with { IsUnbounded = true }, state.Compacted);
            Continue(new Step(query, sender, run, steps.GetEnumerator()));
        }
    }

    /// <summary>Runs the next step.</summary>
    public void Continue(Step step)
    {
        var (query, sender, run, steps) = step;
        if (query.Cancellation.IsCancellationRequested) return;
        if (query.Revision < state.Compacted)
        {
            Reply(query, sender, WriteStatus.Compacted);
            return;
        }

        for (var cost = 0; cost < StepCost; cost += steps.Current)
        {
            if (steps.MoveNext()) continue;
            Reply(query, sender, run.Status, run.Outcome);
            return;
        }

        Strands.TellAfterWaitingWork(context.System, context.Self, step);
    }

    private static void Reply(
        TransactionQuery query, IActorRef sender, WriteStatus status, TransactionOutcome? outcome = null,
        Denial? denial = null) => sender.Tell(new TransactionReply(
            query.Id,
            new WriteAnswer(
                0, 0, status, 0, [], denial?.Text, Transaction: outcome, Error: denial?.Error ?? AccessError.None)));
}
