using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Specs.Chaos;

/// <summary>Each check of what a watcher was told finds what it is there for, and nothing in a good watch.</summary>
public sealed class WatchCheckSpec
{
    private static WatchTold Put(long revision, int key, long version, long value, bool isLast = true) =>
        new(revision, revision, Words.Key(key).ToString(), version, revision + 100, value, isLast);

    private static WatchTold Delete(long revision, int key) => new(revision, revision, Words.Key(key).ToString());

    private static readonly WatchTold[] Good =
        [Put(2, 1, 1, 10), Put(3, 1, 2, 11, isLast: false), Put(3, 2, 1, 20), Delete(4, 2), Put(6, 2, 1, 21)];

    private static WatchCheck Told(params IEnumerable<WatchTold> events)
    {
        var check = new WatchCheck();
        foreach (var told in events) check.Take(told);
        return check;
    }

    private static HistoryEntry Write(long revision, ActionKind kind, int key, long value = 0, long seen = 0) =>
        new(1, 0, 1, Outcome.Applied, revision + 100, [new KeyAction(kind, key, value, null, seen)], [seen], revision);

    [Fact]
    public void A_good_watch_passes()
    {
        var check = Told(Good);
        Assert.Empty(check.Wrong);
        Assert.Empty(check.Missing(
        [
            Write(2, ActionKind.Put, 1, 10), Write(4, ActionKind.Delete, 2, seen: 103), Write(5, ActionKind.Delete, 3),
        ]));
        Assert.Empty(check.Differences(new Dictionary<int, long> { [1] = 11, [2] = 21 }));
    }

    [Fact]
    public void Each_event_that_is_left_out_shows()
    {
        for (var i = 0; i < Good.Length; i++)
        {
            var check = Told(Good.Where((_, at) => at != i));
            Assert.NotEmpty(check.Wrong.Concat(check.Differences(new Dictionary<int, long> { [1] = 11, [2] = 21 })));
        }
    }

    [Fact]
    public void Each_event_that_is_repeated_shows()
    {
        for (var i = 0; i < Good.Length; i++) Assert.NotEmpty(Told([.. Good[..(i + 1)], .. Good[i..]]).Wrong);
    }

    [Fact]
    public void A_revision_that_is_not_completed_shows() =>
        Assert.Contains(
            Told(Put(2, 1, 1, 10, isLast: false), Put(3, 2, 1, 20)).Wrong,
            w => w.Contains("before revision 2 was complete", StringComparison.Ordinal));

    [Fact]
    public void Two_revisions_in_the_wrong_order_show() =>
        Assert.Contains(
            Told(Put(3, 1, 1, 10), Put(2, 2, 1, 20)).Wrong,
            w => w.Contains("after revision 3 was complete", StringComparison.Ordinal));

    [Fact]
    public void An_acknowledged_write_that_was_not_told_shows()
    {
        Assert.Single(Told(Good).Missing([Write(7, ActionKind.Put, 1, 12)]));
        Assert.Single(Told(Good).Missing([Write(7, ActionKind.Delete, 1, seen: 103)]));
        Assert.Single(Told(Good).Missing([Write(2, ActionKind.Put, 1, 10) with { Uid = 101 }]));
    }

    [Fact]
    public void Without_uids_a_write_is_recognized_by_its_revision_and_value()
    {
        var write = Write(2, ActionKind.Put, 1, 10);
        var check = Told(Good.Select(told => told with { Uid = 0 }));
        Assert.Empty(check.Missing([write]));
        Assert.Empty(Told(Good).Missing([write with { Uid = 0 }]));
        Assert.Single(check.Missing([write with { Uid = 0, Revision = 3 }]));
    }

    [Fact]
    public void A_store_that_ends_otherwise_than_was_told_shows()
    {
        Assert.Single(Told(Good).Differences(new Dictionary<int, long> { [1] = 11, [2] = 22 }));
        Assert.Single(Told(Good).Differences(new Dictionary<int, long> { [1] = 11 }));
        Assert.Single(Told(Good).Differences(new Dictionary<int, long> { [1] = 11, [2] = 21, [3] = 30 }));
    }

    [Fact]
    public void A_fencing_token_that_falls_shows()
    {
        static WatchTold Token(long revision, long version, long token) =>
            new(revision, revision, Words.Token, version, revision, token);
        Assert.Empty(Told(Token(2, 1, 5), Token(3, 2, 6)).Wrong);
        Assert.Contains(
            Told(Token(2, 1, 6), Token(3, 2, 5)).Wrong,
            w => w.Contains("token 5 after 6", StringComparison.Ordinal));
    }

    [Fact]
    public void Who_was_told_that_history_was_faster_lacks_those_revisions_only()
    {
        var check = Told([.. Good, new WatchTold(7, 9, null), Put(9, 1, 8, 17)]);
        Assert.Empty(check.Wrong);
        Assert.Empty(check.Missing([Write(8, ActionKind.Put, 1, 16), Write(9, ActionKind.Put, 1, 17)]));
        Assert.Single(check.Missing([Write(10, ActionKind.Put, 1, 18)]));
        Assert.Empty(check.Differences(new Dictionary<int, long> { [1] = 17, [2] = 21 }));
        Assert.Single(check.Differences(new Dictionary<int, long> { [1] = 18, [2] = 21 }));
    }

    [Fact]
    public void History_that_nothing_has_cut_must_be_there()
    {
        // It is at revision 7, which was acknowledged at 1, when it is told at 9 that history begins with revision 10.
        IReadOnlyList<string> Violations(FaultKind kind, long from, TimeSpan historyTime) => CoordinationResult.Of(
            [Told([.. Good, new WatchTold(9, 10, null)])], [], [], new ServedTimes([], []),
            [Write(7, ActionKind.Put, 1, 12)], new Dictionary<int, long>(),
            [new FaultRecord([kind], "", from, from, from + 1)], historyTime).Violations;
        Assert.Single(Violations(FaultKind.KillOne, 6, TimeSpan.FromMinutes(5)));
        Assert.Single(Violations(FaultKind.FullDisk, 10, TimeSpan.FromMinutes(5)));
        Assert.Empty(Violations(FaultKind.FullDisk, 6, TimeSpan.FromMinutes(5)));
        Assert.Empty(Violations(FaultKind.KillOne, 6, TimeSpan.Zero));
    }
}
