using CsCheck;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>Generates the parts of a scan that read the key history.</summary>
internal static class HistoryGen
{
    private static readonly Gen<long> Number = CommandGen.Number;

    private static readonly Gen<DateTimeOffset?> Time =
        Gen.Long[1, uint.MaxValue].Select(DateTimeOffset.FromUnixTimeSeconds).Nullable();

    private static readonly Gen<HistoryEntry> Entry = Gen.Select(
        Number.Array[4], Time, Gen.Bool, Gen.Enum<ChangeCause>(), CommandGen.AnyKey, Gen.Enum<ChangeAuthor>(),
        (n, t, u, c, k, a) => new HistoryEntry(n[0], t, u ? "änn" : null, c, n[1], n[2], n[3], k) { Author = a });

    private static readonly Gen<KeyChange> Change = Gen.Select(
        CommandGen.Item, CommandGen.Item, Gen.Bool, Gen.Bool,
        (old, item, b, a) => new KeyChange(item.Key, b ? old with { Key = item.Key } : null, a ? item : null));

    internal static Gen<HistoryQuery> Query { get; } = Gen.Select(
        Gen.Enum<HistoryQuestion>(), Number.Array[3], Gen.Int, Gen.Bool,
        (q, n, l, k) => new HistoryQuery(q, n[0], n[1], l, k, n[2]) { AsWriter = !k });

    internal static Gen<HistoryPage> Page { get; } = Gen.Select(
        Number.Array[8], Time, Entry.List[0, 3], Change.List[0, 3], Gen.Bool, CommandGen.AnyKey,
        (n, t, e, c, m, k) => new HistoryPage
        {
            OldestRevision = n[0],
            OldestTime = t,
            Entries = e,
            Omitted = n[1],
            Changes = c,
            More = m,
            LastKey = k,
            Earliest = n[2],
            Latest = n[3],
            Room = new(n[4], n[5]) { IsOutgrown = m, FreeBytes = t is null ? null : n[6] },
            Compacted = n[7],
        });
}
