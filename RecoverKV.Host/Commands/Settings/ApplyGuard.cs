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
    // The keys that were written since the review, and are now as the source wants them.
    private long _done, _doneBytes;
    private Key _firstDone;

    public sealed class ConflictException(string message) : Exception(message);

    /// <summary>The steps of the plan.</summary>
    public async IAsyncEnumerable<(RevertCase Case, RevertStep Step)> CompareAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var rows = plan.CompareAsync(cancellation).PairAsync(
            row => row.Case.Key, ChangesAsync(cancellation), change => change.Key,
            key => (new RevertCase(key, null, null, false), null));
        await foreach (var ((each, step), change) in rows)
        {
            // Locks and registrations come and go, and are no settings.
            if (change is { Before.Lease: 0 } or { After.Lease: 0 })
            {
                if (!RevertCase.AreAlike(each.Old, each.Now) || each.Old is null && !plan.Prunes)
                    throw Changed(each.Key);
                if (_done++ == 0) _firstDone = each.Key.Detach();
                _doneBytes += new RevertStep(each.Key, default, each.Old?.Value ?? default).Bytes;
            }

            if (step is { } needed) yield return (each, needed);
        }
    }

    /// <summary>Makes a run that is one transaction write all of its keys, or none.</summary>
    public void Protect(RevertRun run)
    {
        var writes = run.Spool.Counts.Restored + run.Spool.Counts.Deleted;
        // Only a change of several transactions can have been interrupted.
        if (_done > 0 && (writes == 0 || run.Fits(writes + _done, run.Spool.WrittenBytes + _doneBytes)))
            throw Changed(_firstDone);
        if (!run.IsAtomic) return;
        var write = run.Write;
        run.Write = operations => run.Revisions > 0 ? write(operations)
            : run.Progress.Raced is [var key, ..]
                ? throw new ConflictException($"another client has just written {DiffCommand.Show(key)}")
            : reviewed > 0 ? WriteIfUnchangedAsync(operations, write)
            : write(operations);
    }

    // Of two runs with one revision, only one succeeds, even if they write different keys.
    private async Task<WriteResult> WriteIfUnchangedAsync(
        WriteOperation[] operations, Func<WriteOperation[], Task<WriteResult>> write)
    {
        Condition[] conditions =
        [
            new(plan.Range, ConditionTarget.ModRevision, Comparison.Less, plan.Revision + 1),
            .. operations.Where(each => each.ExpectedUid > 0)
                .Select(each => new Condition(KeyRange.Only(each.Key), ConditionTarget.Version, Comparison.Greater, 0)),
        ];
        var writes = Array.ConvertAll(operations, each =>
            each.Kind == OperationKind.Put ? Operation.Put(each.Key, each.Value) : Operation.Delete(each.Key));
        try
        {
            var result = await client.TransactAsync(new Transaction(conditions, writes, []));
            return result.Succeeded
                ? new WriteResult(true, result.Uid, [], Revision: result.Revision)
                : throw new ConflictException($"the prefix has changed after revision {reviewed}");
        }
        catch (InvalidRequestException)
        {
            // It exceeds limits.transaction. A plain write has conditions only on its own keys.
            return await write(operations);
        }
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
