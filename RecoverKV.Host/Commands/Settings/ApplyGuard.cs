using System.Runtime.CompilerServices;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reverts;

namespace RecoverKV.Host.Commands.Settings;

/// <summary>Refuses an <c>apply</c> that conflicts with other writes, before it has changed anything.</summary>
/// <param name="client">The cluster.</param>
/// <param name="plan">The plan.</param>
/// <param name="reviewed">The revision of <c>--if-revision</c>; 0 without it.</param>
internal sealed class ApplyGuard(RecoverKvClient client, SourcePlan plan, long reviewed)
{
    // Leased keys that keep changing can fail every attempt.
    private const int MaxAttempts = 5;

    // The keys that were written since the review, and are now as the source wants them.
    private long _done, _doneBytes;
    private Key _firstDone;

    public sealed class ConflictException(string message) : Exception(message);

    /// <summary>The keys of the plan that differ from the source.</summary>
    public async IAsyncEnumerable<SourceKey> CompareAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var rows = plan.CompareAsync(cancellation).PairAsync(
            each => each.Key, ChangesAsync(cancellation), change => change.Key, key => new SourceKey(key));
        await foreach (var (each, change) in rows)
        {
            if (IsOfSetting(change))
            {
                if (!each.IsAsWanted || each.Wanted is null && !plan.Removes(each.Key)) throw Changed(each.Key);
                if (_done++ == 0) _firstDone = each.Key.Detach();
                _doneBytes += each.Step.Bytes;
            }

            if (each.Action != SourceAction.Keep) yield return each;
        }
    }

    /// <summary>Makes a run that is one transaction write all of its keys, or none.</summary>
    public void Protect(RevertRun run)
    {
        // Only a change of several transactions can have been interrupted.
        if (_done > 0 && (plan.Writes == 0 || run.Fits(plan.Writes + _done, run.Spool.WrittenBytes + _doneBytes)))
            throw Changed(_firstDone);
        if (!run.IsAtomic) return;
        var write = run.Write;
        run.Write = operations => run.Revisions > 0 ? write(operations)
            : run.Progress.Raced is [var key, ..]
                ? throw new ConflictException($"another client has just written {DiffCommand.Show(key)}")
            : reviewed > 0 ? WriteIfUnchangedAsync(operations, write)
            : write(operations);
    }

    /// <summary>A key that another client has written between the plan and the last write of a run, although the
    /// source was to own the prefix; null if there is none. No condition can rule that out for every run.</summary>
    public async Task<Key?> FindOverlapAsync(RevertRun run, CancellationToken cancellation)
    {
        var last = run.Progress.LastRevision;
        if (last - plan.Revision <= run.Revisions || reviewed == 0 && !plan.Prunes) return null;
        var rows = run.Spool.Steps.ToAsyncEnumerable().PairAsync(
            step => step.Key, client.KeptChangesAsync(plan.Range, plan.Revision, last, cancellation),
            change => change.Key, key => new RevertStep(key, RevertAction.SkipChanged));
        await foreach (var (step, change) in rows)
            if (!step.IsWrite && IsOfSetting(change)) return step.Key;
        return null;
    }

    // Locks and registrations come and go.
    private static bool IsOfSetting(KeyChange? change) => change is { Before.Lease: 0 } or { After.Lease: 0 };

    // Of two runs with one revision, only one writes, even if they put different keys.
    private async Task<WriteResult> WriteIfUnchangedAsync(
        WriteOperation[] operations, Func<WriteOperation[], Task<WriteResult>> write)
    {
        var present = operations.Where(each => each.ExpectedUid > 0)
            .Select(each => new Condition(KeyRange.Only(each.Key), ConditionTarget.Version, Comparison.Greater, 0));
        var writes = Array.ConvertAll(operations, each =>
            each.Kind == OperationKind.Put ? Operation.Put(each.Key, each.Value) : Operation.Delete(each.Key));
        for (var (seen, attempt) = (plan.Revision, 0); attempt < MaxAttempts; attempt++)
        {
            var unchanged = new Condition(plan.Range, ConditionTarget.ModRevision, Comparison.Less, seen + 1);
            TransactionResult result;
            try
            {
                result = await client.TransactAsync(new Transaction([unchanged, .. present], writes, []));
            }
            catch (InvalidRequestException)
            {
                // It exceeds limits.transaction.
                break;
            }

            if (result.Succeeded) return new WriteResult(true, result.Uid, [], Revision: result.Revision);
            await foreach (var change in client.ChangesAsync(plan.Range, seen, result.Revision, default))
                if (IsOfSetting(change) || Array.Exists(operations, each => each.Key == change.Key))
                    throw Changed(change.Key);
            seen = result.Revision;
        }

        // This has conditions only on its own keys.
        return await write(operations);
    }

    // It begins after the plan has chosen its revision.
    private async IAsyncEnumerable<KeyChange> ChangesAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        if (reviewed == 0) yield break;
        if (reviewed > plan.Revision)
            throw new ConflictException($"revision {reviewed} does not exist yet; the newest is {plan.Revision}");
        var query = new HistoryQuery(HistoryQuestion.Window, After: reviewed);
        if ((await client.History.AskAsync(plan.Range, query, cancellation)).Page.OldestRevision > reviewed)
            throw new ConflictException($"the key history does not reach back to revision {reviewed}; repeat the diff");
        var changes = client.History.ChangesAsync(plan.Range, reviewed, plan.Revision, keysOnly: true, cancellation);
        await foreach (var change in changes) yield return change;
    }

    private ConflictException Changed(Key key) =>
        new($"{DiffCommand.Show(key)} has changed after revision {reviewed}; repeat the diff");
}
