using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Reverts;

/// <summary>Commits the steps of a plan, which read the keys at the revision <c>planned</c>, as conditional
/// writes.</summary>
internal sealed class RevertRun(
    RecoverKvClient client, ClusterView view, RevertSpool spool, SavedPlan? saved, long revision, long planned)
{
    // More would only wait in the client, and on a thin link longer than a call may last.
    private const int WritesInFlight = 4, BatchBytes = 1024 * 1024;

    // What Limits counts for a write besides its operations.
    private const int WriteOverhead = 64;

    private readonly Lock _lock = new();
    private readonly List<Key> _raced = [];
    private RevertCounts _counts = spool.Counts with { Restored = 0, Deleted = 0 };
    private long _first, _last;

    public RevertSpool Spool => spool;

    public SavedPlan? Saved => saved;

    public bool IsAtomic => Fits(spool.Counts.Restored + spool.Counts.Deleted, spool.WrittenBytes);

    /// <summary>Sends one write. Specs wrap it to place a race or a fault.</summary>
    public Func<WriteOperation[], Task<WriteResult>> Write { get; set; } =
        operations => client.WriteAsync(operations, returnPrevious: false);

    /// <summary>How many revisions its commits have written.</summary>
    public long Revisions { get; private set; }

    /// <summary>Whether a write has had an unknown outcome, so that there may be more revisions.</summary>
    public bool IsUncertain { get; private set; }

    /// <summary>What the latest commit has done so far. Thread-safe.</summary>
    public RevertResult Progress
    {
        get
        {
            lock (_lock) return new RevertResult(_counts, spool.Skipped, [.. _raced.Order()], _first, _last);
        }
    }

    public async Task<RevertResult> CommitAsync(CancellationToken cancellation)
    {
        lock (_lock)
        {
            (_counts, _first, _last) = (spool.Counts with { Restored = 0, Deleted = 0 }, 0, 0);
            _raced.Clear();
        }

        if (IsAtomic)
            await CommitAsync([.. spool.Steps.Where(step => step.IsWrite)], cancellation).ConfigureAwait(false);
        else
        {
            saved?.Save(revision, planned, spool);
            // A full cluster accepts deletes, and they make space for the puts.
            if (spool.Counts.Deleted > 0) await CommitAsync(RevertAction.Delete, cancellation).ConfigureAwait(false);
            if (spool.Counts.Restored > 0) await CommitAsync(RevertAction.Restore, cancellation).ConfigureAwait(false);
        }

        saved?.Delete();
        return Progress;
    }

    private static KeyRange RangeOf(List<RevertStep> batch) =>
        KeyRange.OfBounds(batch[0].Key.Bytes, KeyRange.Only(batch[^1].Key).To);

    private static WriteOperation OperationOf(RevertStep step) => new(
        step.Action == RevertAction.Delete ? OperationKind.Delete : OperationKind.Put, step.Key, step.Value, step.Uid);

    public bool Fits(long count, long bytes) =>
        count <= ClientLimits.Operations && Limits.TooLong(WriteOverhead + bytes, view) is null;

    private Task CommitAsync(RevertAction action, CancellationToken cancellation) => Parallel.ForEachAsync(
        Batches(action),
        new ParallelOptions { MaxDegreeOfParallelism = WritesInFlight, CancellationToken = cancellation },
        (batch, _) => new ValueTask(CommitAsync(batch, cancellation)));

    private IEnumerable<List<RevertStep>> Batches(RevertAction action)
    {
        var (batch, bytes) = (new List<RevertStep>(), 0L);
        foreach (var step in spool.Steps.Where(step => step.Action == action))
        {
            bytes += step.Bytes;
            if (batch.Count > 0 && (bytes > BatchBytes || !Fits(batch.Count + 1, bytes)))
            {
                yield return batch;
                (batch, bytes) = ([], step.Bytes);
            }

            batch.Add(step);
        }

        yield return batch;
    }

    private async Task CommitAsync(List<RevertStep> batch, CancellationToken cancellation)
    {
        for (var isRetry = false; batch.Count > 0; isRetry = true)
        {
            var seen = await DropChangedAsync(batch, isRetry, cancellation).ConfigureAwait(false);
            if (batch.Count == 0) return;
            try
            {
                var written = await Write([.. batch.Select(OperationOf)]).ConfigureAwait(false);
                if (!written.Applied) continue;
                Count(written, batch);
                await RepeatDeletesAsync(batch, seen, written).ConfigureAwait(false);
            }
            catch (OutcomeUnknownException)
            {
                IsUncertain = true;
                throw;
            }
            catch (StoreFullException) when (!IsAtomic && batch.Count > 1)
            {
                // The quota counts a write with its whole size, even if it replaces as much.
                await CommitAsync(batch[..(batch.Count / 2)], cancellation).ConfigureAwait(false);
                await CommitAsync(batch[(batch.Count / 2)..], cancellation).ConfigureAwait(false);
            }

            return;
        }
    }

    // Removes the keys that were written after the plan, and returns the revision up to which it looked.
    private async Task<long> DropChangedAsync(List<RevertStep> batch, bool isRetry, CancellationToken cancellation)
    {
        var (range, dropped) = (RangeOf(batch), new HashSet<Key>());
        var seen = await client.History.PresentAsync(range, cancellation).ConfigureAwait(false);
        await foreach (var (step, change) in ChangedAsync(batch, planned, seen, cancellation).ConfigureAwait(false))
            Drop(RevertCase.Of(step, change!.After, hasChanged: true));
        if (isRetry && dropped.Count == 0)
        {
            // A condition has failed because of a write that has been compacted. Each key is judged on its own.
            var scan = new ScanOptions { Range = range, AllowMixedRevisions = true };
            var present = batch.ToAsyncEnumerable()
                .PairAsync(step => step.Key, client.RecordsAsync(scan, cancellation), now => now.Key);
            await foreach (var (step, now) in present.ConfigureAwait(false))
                if (RevertCase.Of(step, now, hasChanged: false) is { HasChanged: true } changed) Drop(changed);
        }

        batch.RemoveAll(step => dropped.Contains(step.Key));
        return seen;

        void Drop(RevertCase changed)
        {
            dropped.Add(changed.Key);
            if (changed.Plan() is not null) CountRaced(changed.Key, restored: 0);
        }
    }

    // No condition can tell that an absent key was put and deleted a moment ago. The history shows it afterwards.
    // If the process dies before this delete, or those two writes are already compacted, the old value stays.
    private async Task RepeatDeletesAsync(List<RevertStep> batch, long seen, WriteResult written)
    {
        if (batch.FindAll(step => step.Uid == 0) is not [_, ..] created) return;
        var raced = ChangedAsync(created, seen, written.Revision - 1, CancellationToken.None);
        await foreach (var (step, _) in raced.ConfigureAwait(false))
        {
            var deleted = await Write([new(OperationKind.Delete, step.Key, default, written.Uid)])
                .ConfigureAwait(false);
            if (deleted.Applied) Count(deleted, []);
            CountRaced(step.Key, restored: 1);
        }
    }

    private IAsyncEnumerable<(RevertStep Step, KeyChange? Change)> ChangedAsync(
        List<RevertStep> batch, long from, long to, CancellationToken cancellation) => batch.ToAsyncEnumerable()
        .PairAsync(step => step.Key, client.KeptChangesAsync(RangeOf(batch), from, to, cancellation), each => each.Key)
        .Where(pair => pair.Other is not null);

    private void Count(WriteResult written, List<RevertStep> steps)
    {
        lock (_lock)
        {
            foreach (var step in steps) _counts = _counts.Add(step.Action);
            _first = _first == 0 ? written.Revision : Math.Min(_first, written.Revision);
            _last = Math.Max(_last, written.Revision);
            Revisions++;
        }
    }

    private void CountRaced(Key key, int restored)
    {
        lock (_lock)
        {
            _counts = _counts with { Restored = _counts.Restored - restored, Changed = _counts.Changed + 1 };
            if (_raced.Count < RevertResult.MaxListed) _raced.Add(key);
        }
    }
}
