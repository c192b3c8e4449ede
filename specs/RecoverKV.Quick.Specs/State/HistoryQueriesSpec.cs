using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.State;

/// <summary>The client's reader on a state in memory, with the codec between them.</summary>
public sealed class HistoryQueriesSpec
{
    // More than one page visits.
    private const int Many = 20_000;

    private readonly StateKit _kit = new();
    private readonly List<byte[]> _pages = [];
    private Action? _afterPage;
    private long _pageBytes = 1 << 20;

    private HistoryReader Reader => new((request, _) =>
    {
        _pages.Add(ClientCodec.Encode(_kit.State.Answer(request, _pageBytes)).ToArray());
        _afterPage?.Invoke();
        return Task.FromResult(ScanCodec.DecodeReply(_pages[^1]));
    });

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 500, true)]
    [InlineData(3, 1 << 20, true)]
    public async Task Lists_and_changes_equal_the_differences_of_snapshots(int seed, int pageBytes, bool amidOthers)
    {
        var random = new Random(seed);
        var (all, snapshots) = (KeyRange.Prefix("k"), new Dictionary<long, Dictionary<Key, KeyValue>> { [1] = [] });
        _pageBytes = pageBytes;
        for (var i = 0; i < 100; i++)
        {
            if (i == 70 && amidOthers) Fill("other/", Many);
            else if (i % 17 == 0) _kit.Run(ADelete(KeyRange.Prefix($"k{random.Next(3)}")));
            else _kit.Do([.. Enumerable.Range(0, random.Next(1, 9)).Select(_ => AnyOperation())]);
            snapshots[_kit.State.Revision] = _kit.State.Keys.Within(all, false, KeySpace.Newest)
                .ToDictionary(found => new Key(found.Key), found => found.Record!.Value.ToKeyValue());
            if (i == 50) _kit.Do(new Compact(20));
        }

        foreach (var range in new[] { all, KeyRange.Prefix("k1"), KeyRange.Only("k21"), KeyRange.Only("k") })
        {
            var expected = new List<string>();
            for (var revision = _kit.State.Revision; revision > 20; revision--)
            {
                var from = random.NextInt64(20, revision + 1);
                Assert.Equal(Between(range, from, revision).Select(Text), await ChangesAsync(range, from, revision));
                if (Between(range, revision - 1, revision) is not [var first, ..] changes) continue;
                var (created, deleted) = (changes.Count(c => c.Before is null), changes.Count(c => c.After is null));
                expected.Add($"{revision} +{created} ~{changes.Length - created - deleted} -{deleted} {first.Key}");
            }

            for (var (done, before) = (0, 0L); ; done += 15)
            {
                var part = await Reader.ListAsync(new() { Range = range, Before = before, Limit = 15 }, default);
                Assert.Equal(expected.Skip(done).Take(15), part.Entries.Select(Text));
                Assert.Equal((done + 15 < expected.Count, 20), (part.More, part.OldestRevision));
                if (!part.More) break;
                before = part.Entries[^1].Revision;
            }
        }

        WriteOperation AnyOperation() => new(
            random.Next(3) == 0 ? OperationKind.Delete : OperationKind.Put, $"k{random.Next(3)}{random.Next(3)}",
            new[] { (byte)random.Next('a', 'z') });

        KeyChange[] Between(KeyRange range, long from, long to) =>
        [
            .. snapshots[from].Keys.Union(snapshots[to].Keys).Where(range.Contains).Order()
                .Select(k => new KeyChange(k, snapshots[from].GetValueOrDefault(k), snapshots[to].GetValueOrDefault(k)))
                .Where(change => change.Before?.ModRevision != change.After?.ModRevision),
        ];
    }

    [Fact]
    public async Task A_large_revision_is_one_entry_although_writes_and_a_compaction_come_between_its_pages()
    {
        Fill("a/", Many);
        _kit.Put("a/19999", "last");
        _kit.Run(ADelete(KeyRange.All));
        _afterPage = () => _kit.Put("a/19998", "later");

        Assert.Equal(
            ["4 +0 ~0 -20000 a/00000", "3 +0 ~1 -0 a/19999", "2 +20000 ~0 -0 a/00000"], await ListAsync(KeyRange.All));
        Assert.InRange(_pages.Count, 2, 5);
        Assert.Equal(Many, (await ChangesAsync(KeyRange.All, 3, 4)).Distinct().Count());
        Assert.Equal(["a/19999 v@2 last@3"], await ChangesAsync(KeyRange.All, 2, 3));
        var two = await Reader.ListAsync(new() { Before = 5, Limit = 2 }, default);
        Assert.True(two is { Entries: [{ Deleted: Many }, { Changed: 1 }], More: true });

        _afterPage = () => _kit.Do(new Compact(3));
        var rest = await Reader.ListAsync(new() { Before = 5 }, default);
        Assert.True(rest is { Entries: [{ Deleted: Many }], More: false, OldestRevision: 3 });
        _afterPage = () => _kit.Do(new Compact(4));
        await Assert.ThrowsAsync<CompactedException>(() => ChangesAsync(KeyRange.All, 3, 4));
    }

    [Fact]
    public async Task The_pages_of_a_range_are_the_same_bytes_however_many_other_keys_changed()
    {
        Assert.Equal(await PagesAsync(new(), 1), await PagesAsync(this, Many));
        Assert.Equal(3, _pages.Count);

        static async Task<List<byte[]>> PagesAsync(HistoryQueriesSpec spec, int others)
        {
            spec._kit.Put("mine/a", "v");
            spec.Fill("a/", others);
            spec._kit.Run(ADelete(KeyRange.All));
            Assert.Equal(["4 +0 ~0 -1 mine/a", "2 +1 ~0 -0 mine/a"], await spec.ListAsync(KeyRange.Prefix("mine/")));
            await spec.ListAsync(KeyRange.Only("mine/a"));
            await spec.ChangesAsync(KeyRange.Prefix("mine/"), 3, 4);
            return spec._pages;
        }
    }

    [Fact]
    public async Task A_compaction_erases_the_value_that_its_revision_replaced()
    {
        _kit.Put("k", "secret");
        _kit.Put("k", "new");
        _kit.Do(new Compact(3));

        Assert.Empty(await ListAsync(KeyRange.All));
        var refusal = await Assert.ThrowsAsync<CompactedException>(() => ChangesAsync(KeyRange.Only("k"), 2, 3));
        Assert.Equal(3, refusal.FirstRevision);
        Assert.All(_pages, page => Assert.Equal(-1, page.AsSpan().IndexOf("secret"u8)));
        await Assert.ThrowsAsync<RevisionUnknownException>(() => ChangesAsync(KeyRange.All, 3, 4));
    }

    [Fact]
    public async Task A_partly_applied_delete_and_reserved_keys_are_not_shown()
    {
        Fill("a/", 3000);
        _kit.Put("\0grpc-1", "v");
        var delete = WriteRequestCodec.Create(1, 9, 0, [], command: Then(ADelete(KeyRange.All)));
        var budget = 1500L;
        Assert.Null(_kit.State.ApplyStep(_kit.State.Applied.Next, delete, 0, ref budget));

        Assert.Equal(3, _kit.State.Revision);
        Assert.Equal(["2 +3000 ~0 -0 a/00000"], await ListAsync(KeyRange.All));
        Assert.Empty(await ListAsync(KeyRange.Only("\0grpc-1")));
        Assert.Equal("a/00000 @ v@2", (await ChangesAsync(KeyRange.All, 1, 3))[0]);
    }

    [Fact]
    public void No_number_in_a_query_makes_the_state_fail()
    {
        for (var i = 0; i < 3000; i++) _kit.Put($"k{i / 1000}", "v");
        _kit.Do(new Compact(2990));
        _kit.State.Sweep();
        long[] numbers = [long.MinValue, -1, 0, 5, 2995, long.MaxValue];

        Assert.All(
            from question in Enum.GetValues<HistoryQuestion>()
            from range in new[] { KeyRange.All, KeyRange.Only("k0"), KeyRange.Only("k2"), KeyRange.Between("k", "k") }
            from a in numbers
            from b in numbers
            select HistoryQueries.Answer(_kit.State, range, new(question, a, b, (int)b, Time: a), 1000),
            page => Assert.DoesNotContain(page.Entries, entry => entry.Revision <= 2990));
    }

    // One revision, with more keys than a node accepts in a write.
    private void Fill(string prefix, int count) => _kit.Do([.. Enumerable.Range(0, count)
        .Select(i => new WriteOperation(OperationKind.Put, $"{prefix}{i:00000}", "v"u8.ToArray()))]);

    private async Task<IEnumerable<string>> ListAsync(KeyRange range) =>
        (await Reader.ListAsync(new() { Range = range }, default)).Entries.Select(Text);

    private async Task<List<string>> ChangesAsync(KeyRange range, long from, long to) =>
        await Reader.ChangesAsync(range, from, to, keysOnly: false, default).Select(c => Text(c)).ToListAsync();

    private static string Text(HistoryEntry e) => $"{e.Revision} +{e.Created} ~{e.Changed} -{e.Deleted} {e.FirstKey}";

    private static string Text(KeyChange c) =>
        $"{c.Key} {c.Before?.Text}@{c.Before?.ModRevision} {c.After?.Text}@{c.After?.ModRevision}";
}
