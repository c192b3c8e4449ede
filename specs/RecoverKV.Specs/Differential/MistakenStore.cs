using RecoverKV.Client.Contracts;
using RecoverKV.Differential;

namespace RecoverKV.Specs.Differential;

/// <summary>A store that makes one mistake.</summary>
internal sealed class MistakenStore(IStore store) : IStore
{
    private Func<Request, Request> Hears { get; init; } = r => r;

    private Func<Request, Answer, Answer> Says { get; init; } = (_, a) => a;

    private Func<IReadOnlyList<WatchChange>, IEnumerable<WatchChange>> Tells { get; init; } = c => c;

    /// <summary>Makes a store with the mistake of that name.</summary>
    public static IReadOnlyDictionary<string, Func<IStore, IStore>> Mistakes { get; } =
        new Dictionary<string, Func<IStore, IStore>>
        {
            ["the limit is ignored"] = Reading(q => q with { Limit = 0 }),
            ["the order is ignored"] = Reading(q => q with { Descending = false }),
            ["all is sorted by keys"] = Reading(q => q with { SortBy = SortTarget.Key }),
            ["the revision is ignored"] = Reading(q => q with { Revision = 0 }),
            ["values come with keys only"] = Reading(q => q with { KeysOnly = false }),
            ["keys come with their count"] = Reading(q => q with { CountOnly = false }),
            ["a bound of revisions is ignored"] = Reading(q => q with { MaxCreateRevision = 0 }),
            ["less is not equal"] = Hearing<TransactionOperation.Nested>(n => n with
            {
                Transaction = n.Transaction with
                {
                    Conditions =
                    [
                        .. n.Transaction.Conditions.Select(
                            c => c.Comparison == Comparison.Less ? c with { Comparison = Comparison.NotEqual } : c),
                    ],
                },
            }),
            ["a lease is not bound"] = Hearing<TransactionOperation.Put>(p => p with { Lease = 0 }),
            ["the value is not kept"] = Hearing<TransactionOperation.Put>(p => p with { KeepValue = false }),
            ["history goes on for one revision more"] = s => new MistakenStore(s)
            {
                Hears = r => r is Request.Order { Command: Compact { Revision: > 1 } c }
                    ? new Request.Order(new Compact(c.Revision - 1))
                    : r,
            },
            ["a count is wrong"] = Saying(o => o.Count > 3 ? o with { Count = 3 } : o),
            ["there is never more"] = Saying(o => o with { More = false }),
            ["the version before is missing"] = s => new MistakenStore(s)
            {
                Says = (r, a) => r is Request.Operate { Operation: TransactionOperation.Put } && a.Outcome is { } o
                    ? a with { Outcome = o with { Items = [] } }
                    : a,
            },
            ["a deletion of nothing makes a revision"] = s => new MistakenStore(s)
            {
                Says = (r, a) =>
                    r is Request.Operate { Operation: TransactionOperation.Delete } && a.Outcome?.Count == 0
                        ? a with { Revision = a.Revision + 1 }
                        : a,
            },
            ["a refusal has another reason"] = s => new MistakenStore(s)
            {
                Says = (_, a) => a.Refusal == Refusal.RevisionUnknown ? a with { Refusal = Refusal.Compacted } : a,
            },
            ["a change is lost"] = Telling(c => c.Count > 2 ? c.Skip(1) : c),
            ["the last change is lost"] = Telling(c => c.SkipLast(1)),
            ["a change is told twice"] = Telling(c => c.Take(1).Concat(c)),
            ["changes are told out of order"] = Telling(c => c.Reverse()),
            ["changes are without the version before"] = Telling(c => c.Select(i => i with { Previous = null })),
        };

    private static Func<IStore, IStore> Hearing<T>(Func<T, T> change) where T : TransactionOperation =>
        s => new MistakenStore(s)
        {
            Hears = r => r is Request.Operate { Operation: T operation } ? new Request.Operate(change(operation)) : r,
        };

    private static Func<IStore, IStore> Reading(Func<RangeQuery, RangeQuery> change) =>
        Hearing<TransactionOperation.Read>(r => new TransactionOperation.Read(change(r.Query)));

    private static Func<IStore, IStore> Saying(Func<OperationOutcome, OperationOutcome> change) =>
        s => new MistakenStore(s) { Says = (_, a) => a.Outcome is { } o ? a with { Outcome = change(o) } : a };

    private static Func<IStore, IStore> Telling(
        Func<IReadOnlyList<WatchChange>, IEnumerable<WatchChange>> change) =>
        s => new MistakenStore(s) { Tells = change };

    public async Task<Answer> DoAsync(Request request) => Says(request, await store.DoAsync(Hears(request)));

    public async Task<IEvents> WatchAsync(WatchRequest request, string? user) =>
        new Events(await store.WatchAsync(request, user), Tells);

    public ValueTask DisposeAsync() => store.DisposeAsync();

    private sealed class Events(
        IEvents events, Func<IReadOnlyList<WatchChange>, IEnumerable<WatchChange>> tells) : IEvents
    {
        public async Task<Told> TakeAsync(long revision)
        {
            var told = await events.TakeAsync(revision);
            return told with { Changes = [.. tells(told.Changes)] };
        }

        public ValueTask DisposeAsync() => events.DisposeAsync();
    }
}
