using System.Globalization;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Reverts;

/// <summary>Reads the <see cref="RevertCase"/> of each key, and spools the steps. Everything is read before the first
/// write, because a revert's own writes can compact the history that it needs.</summary>
internal sealed class RevertPlanner(
    RecoverKvClient client, ClusterView view, KeyRange range, RevertTarget target, CancellationToken cancellation)
{
    private readonly bool _isNamed = range.Single is not null;
    private long _revision, _present;
    private HashSet<long>? _leases;
    private ChangeSize _size;

    public async Task<RevertPlan> PlanAsync()
    {
        await ReadPresentAsync().ConfigureAwait(false);
        // The nodes check the rights for both branches. Without conditions, the second one never runs.
        await client.ExecuteAsync(new Transaction([], [], [Operation.Delete(range)]), cancellation)
            .ConfigureAwait(false);
        var spool = new RevertSpool(target.MaxBytesInMemory);
        try
        {
            var saved = SavedPlan.For(view.Cluster, range, target);
            await (saved?.Path is { } path ? ResumeAsync(path, spool) : ReadAsync(spool)).ConfigureAwait(false);
            var run = new RevertRun(client, view, spool, saved, _revision, _present);
            return new RevertPlan(spool.Steps, token => Task.Run(() => run.CommitAsync(token), token))
            {
                Revision = _revision,
                ReadRevision = _present,
                Counts = spool.Counts,
                Size = _size,
                IsAtomic = run.IsAtomic,
                IsResumed = saved?.Path is not null,
                Run = run,
            };
        }
        catch
        {
            spool.Dispose();
            throw;
        }
    }

    private async Task ReadPresentAsync() =>
        _present = await client.History.PresentAsync(range, cancellation).ConfigureAwait(false);

    private async Task ReadAsync(RevertSpool spool)
    {
        _revision = target.Time is not { } time ? target.Revision
            : await (target.Source?.RevisionAtAsync(time, cancellation)
                ?? client.History.RevisionAtAsync(range, time, cancellation)).ConfigureAwait(false);
        // It is probably a mistyped date, and the plan would delete every key.
        if (target.Time is not null && _revision <= 1)
            throw new RevisionUnknownException($"The time {target.Time:u} is before the first write.");
        // Writes after this revision stay. That includes those that race with the planning.
        var kept = target.IsUndo ? target.Last : target.UnchangedSince > 0 ? target.UnchangedSince : _present;
        if (target.Time is not null) await ReadPresentAsync().ConfigureAwait(false);
        var cases = target.Source is { } source ? FromSourceAsync(source, kept) : FromHistoryAsync(kept);
        await foreach (var each in cases.ConfigureAwait(false))
        {
            if (each.Plan(_isNamed) is not { } step) continue;
            if (step.Action == RevertAction.Delete && await IsDetachedLockAsync(each.Now!).ConfigureAwait(false))
                step = new RevertStep(step.Key, RevertAction.SkipLeased);
            if (step.IsWrite && (Limits.Broken(step.Key, view) ?? Limits.Broken(step.Value, view)) is { } broken)
                throw new InvalidRequestException($"An old version exceeds the cluster's limits. {broken.Message}");
            Add(spool, step, each.Now);
        }
    }

    private void Add(RevertSpool spool, RevertStep step, KeyValue? now)
    {
        spool.Add(step);
        int? after = step.Action == RevertAction.Restore ? step.Value.Length : null;
        if (step.IsWrite) _size = _size.Add(step.Key, now?.Value.Length, after, now is { Lease: not 0 });
    }

    // Whether a key again has what the undone revision put, as after a later put was taken back. An absent key never
    // counts, because its later delete may have had a reason of its own.
    private bool IsAsPut(KeyValue? put, KeyValue? now) => target.IsUndo && now is not null
        && RevertCase.AreAlike(put, now) && (target.UnchangedSince == 0 || now.ModRevision <= target.UnchangedSince);

    private IAsyncEnumerable<RevertCase> FromHistoryAsync(long kept)
    {
        if (Math.Max(_revision, target.Last) is var newest && newest > _present)
            throw new RevisionUnknownException($"Revision {newest} does not exist yet; the newest is {_present}.");
        var (from, to) = target.IsUndo ? (Math.Max(_revision - 1, 1), target.Last) : (_revision, _present);
        var later = client.ChangesAsync(range, Math.Clamp(kept, from, _present), _present, cancellation);
        return client.ChangesAsync(range, from, to, cancellation)
            .PairAsync(change => change.Key, later, change => change.Key)
            .Select(pair => new RevertCase(
                pair.Item.Key, pair.Item.Before, (pair.Other ?? pair.Item).After,
                pair.Other is { } change && !IsAsPut(pair.Item.After, change.After)));
    }

    private async IAsyncEnumerable<RevertCase> FromSourceAsync(IRevertSource source, long kept)
    {
        var old = target.IsUndo ? source.ChangesAsync(range, _revision, cancellation)
            : source.RecordsAsync(range, _revision, cancellation).Select(item => new PastChange(item.Key, item, null));
        var rows = WithPresentAsync(old, past => past.Key, kept, target.IsUndo ? null : key => new(key, null, null));
        await foreach (var (past, now, change) in rows.ConfigureAwait(false))
        {
            var differs = target.IsUndo
                ? past.IsSuperseded || past.After?.ModRevision != now?.ModRevision
                    || !RevertCase.AreAlike(past.After, now)
                : now?.ModRevision > kept;
            var hasChanged = (change is not null || differs) && !IsAsPut(past.After, now);
            yield return new RevertCase(past.Key, past.Before, now, hasChanged);
        }
    }

    private async Task ResumeAsync(string path, RevertSpool spool)
    {
        try
        {
            using var reader = new BinaryReader(File.OpenRead(path));
            (_revision, var planned, var steps) = SavedPlan.Read(reader);
            var items = steps.Select(step => (step.Key, Step: (RevertStep?)step)).ToAsyncEnumerable();
            var rows = WithPresentAsync(items, item => item.Key, planned, target.IsUndo ? null : key => (key, null));
            await foreach (var (item, now, change) in rows.ConfigureAwait(false))
            {
                var rest = item.Step switch
                {
                    { IsWrite: true } step => RevertCase.Of(step, now, change is not null).Plan(_isNamed),
                    // The key needed no step then. Unless it is listed, the whole range would seem to be reverted.
                    null when change is not null || now?.ModRevision > planned =>
                        new RevertCase(item.Key, change?.Before, now, HasChanged: true).Plan(_isNamed),
                    _ => item.Step,
                };
                if (rest is { } needed) Add(spool, needed, now);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NotDoneException(
                $"Cannot read {path}, the plan of an interrupted revert; delete it to plan again. {e.Message}", e);
        }
    }

    // Adds to each item the present version of its key, and its change after a revision.
    private IAsyncEnumerable<(T Item, KeyValue? Now, KeyChange? Change)> WithPresentAsync<T>(
        IAsyncEnumerable<T> items, Func<T, Key> keyOf, long after, Func<Key, T>? unpaired)
    {
        return items.PairAsync(keyOf, PresentAsync(), now => now.Key, unpaired)
            .PairAsync(
                pair => keyOf(pair.Item), WrittenAsync(), change => change.Key,
                unpaired is null ? null : key => (unpaired(key), null))
            .Select(pair => (pair.Item.Item, pair.Item.Other, pair.Other));

        // An archive may need so long for its first item that a revision chosen before it would be compacted.
        async IAsyncEnumerable<KeyValue> PresentAsync()
        {
            await ReadPresentAsync().ConfigureAwait(false);
            await foreach (var now in client.RecordsAsync(range, _present, cancellation).ConfigureAwait(false))
                yield return now;
        }

        async IAsyncEnumerable<KeyChange> WrittenAsync()
        {
            var changes = client.KeptChangesAsync(range, after, _present, cancellation);
            await foreach (var change in changes.ConfigureAwait(false)) yield return change;
        }
    }

    // A plain put detaches the key NAME/LEASE of a lock or an election from its lease, but its owner keeps its place.
    private async ValueTask<bool> IsDetachedLockAsync(KeyValue now)
    {
        var suffix = now.Key.Bytes[(now.Key.Bytes.Span.LastIndexOf((byte)'/') + 1)..];
        if (now.Version == 1
            || !long.TryParse(suffix.Span, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var lease))
            return false;
        _leases ??= [.. (await client.ListLeasesAsync(cancellation).ConfigureAwait(false)).Select(each => each.Lease)];
        if (!_leases.Contains(lease)) return false;
        try
        {
            // Unlike a read at that revision, this reaches the history files.
            return await client
                .ChangesAsync(KeyRange.Only(now.Key), now.CreateRevision - 1, now.CreateRevision, cancellation)
                .AnyAsync(first => first.After?.Lease == lease, cancellation).ConfigureAwait(false);
        }
        catch (CompactedException)
        {
            return true;
        }
    }
}
