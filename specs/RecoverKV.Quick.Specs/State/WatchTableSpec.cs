using System.Text;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.State;

/// <summary>R14: what a replica tells of its watches, message by message.</summary>
public sealed class WatchTableSpec
{
    private readonly StateKit _kit = new();
    private readonly Client _ann = new("ann");
    private readonly Client _bob = new("bob");
    private readonly List<string> _told = [];
    private readonly WatchTable _table;

    public WatchTableSpec() => _table = new WatchTable(_kit.State, Tell, 1000);

    private sealed class Client(string name) : ICaller
    {
        public string Name => name;

        public Share Share { get; } = new();

        public bool TakesMore { get; set; } = true;
    }

    private void Tell(ICaller to, WatchAnswer answer)
    {
        var changes = string.Concat(answer.Changes.Select(c =>
            $" {c.Item.Key}{(c.Item.Version > 0 ? $"={c.Item.Text}" : "-")}@{c.Item.ModRevision}"
            + (c.Previous is { } previous ? $"(was {previous.Text}@{previous.ModRevision})" : "")));
        _told.Add($"{((Client)to).Name} {answer.Id} {answer.Status} to {answer.Revision}:{changes}");
    }

    // Which client is told first does not matter.
    private void Said(params string[] lines)
    {
        Assert.Equal(lines, _told.OrderBy(t => t[..3], StringComparer.Ordinal));
        _told.Clear();
    }

    private void Do(params TransactionOperation[] operations)
    {
        var first = _kit.State.History.Last + 1;
        _kit.Do(Then(operations));
        _table.Applied(first);
    }

    [Fact]
    public void What_many_watch_is_told_to_some_at_a_time()
    {
        const int Watches = 30;
        for (var i = 1; i <= Watches; i++) _table.Begin(_ann, new WatchRequest(i, KeyRange.Only("k")));
        _told.Clear();
        Do(APut("k", new string('v', 1024 * 1024)));
        Assert.InRange(_told.Count, 1, 10);
        for (var step = 0; step < 10; step++)
        {
            var before = _told.Count;
            _table.CatchUp();
            Assert.InRange(_told.Count - before, 0, 10);
        }

        Assert.Equal(Watches, _told.Count);
        Assert.Equal(Watches, _told.Distinct().Count());
    }

    [Fact]
    public void Of_many_revisions_that_come_at_once_some_are_told_later()
    {
        const int Revisions = 30;
        _table.Begin(_ann, new WatchRequest(1, KeyRange.Only("k")));
        _told.Clear();
        for (var i = 0; i < Revisions; i++) Do(APut("k", new string('v', 1024 * 1024)));
        Assert.InRange(_told.Count, 1, 10);
        while (_told.Count < Revisions)
        {
            var before = _told.Count;
            _table.CatchUp();
            Assert.InRange(_told.Count - before, 1, 10);
        }

        Assert.Equal(Revisions, _told.Distinct().Count());
    }

    [Fact]
    public void Who_begins_again_and_again_does_not_keep_others_from_catching_up()
    {
        var large = new string('v', 1024 * 1024);
        for (var i = 0; i < 10; i++) Do(APut("k", large));
        _table.Begin(_ann, new WatchRequest(1, KeyRange.Only("k"), From: 2));
        for (var step = 0; step < 20; step++)
        {
            _table.Begin(_bob, new WatchRequest(100 + step, KeyRange.Only("k"), From: 2));
            _table.CatchUp();
        }

        Assert.Contains(_told, t => t.StartsWith("ann 1 Done to 11:", StringComparison.Ordinal));
    }

    [Fact]
    public void Ranges_that_are_looked_at_for_each_key_are_few()
    {
        var range = KeyRange.Between("a", "c");
        for (var i = 1; i <= WatchTable.MaxRanges; i++) _table.Begin(new Client("eve"), new WatchRequest(i, range));
        _told.Clear();
        _table.Begin(_bob, new WatchRequest(1, range));
        _table.Begin(_bob, new WatchRequest(2, KeyRange.Prefix("a")));
        Said("bob 1 Busy to 0:", "bob 2 Done to 1:");
    }

    [Fact]
    public void All_changes_of_a_revision_come_together_with_the_versions_before_them_if_asked_for()
    {
        _table.Begin(_ann, new WatchRequest(1, KeyRange.Prefix("k"), Previous: true));
        _table.Begin(_bob, new WatchRequest(1, KeyRange.Only("k1"), WithoutPuts: true));
        Said("ann 1 Done to 1:", "bob 1 Done to 1:");
        Do(APut("k1", "a"), APut("k2", "b"), APut("l", "c"));
        Said("ann 1 Done to 2: k1=a@2 k2=b@2");
        Do(APut("l", "d"));
        Said();
        Do(ADelete("k1"), APut("k2", "e"));
        Said("ann 1 Done to 4: k1-@4(was a@2) k2=e@4(was b@2)", "bob 1 Done to 4: k1-@4");
    }

    [Fact]
    public void One_from_an_older_revision_reads_history_and_goes_on_with_what_comes()
    {
        for (var i = 2; i <= 5; i++) Do(APut("k", $"{i}"));
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All, From: 4));
        Said("ann 1 Done to 3:");
        Do(APut("k", "6"));
        Said();
        _table.CatchUp();
        Said("ann 1 Done to 6: k=4@4 k=5@5 k=6@6");
        Do(APut("k", "7"));
        Said("ann 1 Done to 7: k=7@7");
        _table.CatchUp();
        Said();
    }

    [Fact]
    public void One_from_a_later_revision_waits_for_it()
    {
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All, From: 4));
        Said("ann 1 Done to 3:");
        for (var i = 2; i <= 4; i++) Do(APut("k", $"{i}"));
        Said("ann 1 Done to 4: k=4@4");
    }

    [Fact]
    public void What_history_does_not_have_any_more_is_said_with_the_first_revision_that_it_has()
    {
        for (var i = 2; i <= 6; i++) Do(APut("k", $"{i}"));
        _table.Begin(_bob, new WatchRequest(1, KeyRange.All, From: 3));
        _kit.Do(new Compact(4));
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All, From: 3));
        _table.Begin(_ann, new WatchRequest(2, KeyRange.All, From: 4));
        Said("ann 1 Compacted to 4:", "ann 2 Done to 3:", "bob 1 Done to 2:");
        // He was too slow.
        _table.CatchUp();
        Said("ann 2 Done to 6: k=4@4 k=5@5 k=6@6", "bob 1 Compacted to 4:");
        Assert.Equal((1, 0), (_table.Count, _bob.Share.Watches));
    }

    [Fact]
    public void Who_takes_no_more_is_told_later_and_misses_nothing()
    {
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All));
        _table.Begin(_bob, new WatchRequest(1, KeyRange.All));
        _told.Clear();
        _bob.TakesMore = false;
        Do(APut("k", "2"));
        Do(APut("k", "3"));
        _table.CatchUp();
        _table.SendProgress();
        // Of him nothing is said that is not so.
        Said("ann 1 Done to 2: k=2@2", "ann 1 Done to 3: k=3@3", "ann 0 Done to 3:");
        _bob.TakesMore = true;
        Do(APut("k", "4"));
        Said("ann 1 Done to 4: k=4@4");
        _table.CatchUp();
        Said("bob 1 Done to 4: k=2@2 k=3@3 k=4@4");
        _table.SendProgress();
        Said("ann 0 Done to 4:", "bob 0 Done to 4:");
    }

    [Fact]
    public void While_one_watch_of_a_client_is_late_the_others_are_told_of_one_by_one()
    {
        Do(APut("k", "2"));
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All, From: 2));
        _table.Begin(_ann, new WatchRequest(2, KeyRange.All));
        _told.Clear();
        _table.SendProgress();
        Said("ann 2 Done to 2:");
    }

    [Fact]
    public void A_large_revision_comes_in_pieces_that_say_that_they_are_not_all_of_it()
    {
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All));
        _told.Clear();
        // Two of these are more than a message may have.
        Do(APut("a", new string('v', 600)), APut("b", new string('v', 600)), APut("c", "v"));
        Assert.Equal(2, _told.Count);
        Assert.StartsWith("ann 1 Done to 1: a=", _told[0], StringComparison.Ordinal);
        Assert.StartsWith("ann 1 Done to 2: b=", _told[1], StringComparison.Ordinal);
        Assert.EndsWith(" c=v@2", _told[1], StringComparison.Ordinal);
        _told.Clear();
        _table.Begin(_bob, new WatchRequest(1, KeyRange.All, From: 2));
        _table.CatchUp();
        Assert.Equal(
            ["bob 1 Done to 1:", "bob 1 Done to 1: a", "bob 1 Done to 2: b"],
            _told.Select(t => t.Split('=')[0]));
    }

    [Fact]
    public void What_changes_thousands_of_keys_at_once_is_read_from_history_in_steps()
    {
        const int count = 20_000;
        for (var i = 0; i < count; i++) _kit.Put($"k{i:D5}", "v");
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All));
        _told.Clear();
        Do(ADelete(KeyRange.All));
        Said();
        var revision = _kit.State.Revision;
        var steps = 0;
        for (; !_told.Exists(t => t.StartsWith($"ann 1 Done to {revision}:", StringComparison.Ordinal)); steps++)
            _table.CatchUp();
        Assert.Equal(3, steps);
        var keys = string.Concat(_told.Select(t => t.Split(':')[1])).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(Enumerable.Range(0, count).Select(i => $"k{i:D5}-@{revision}"), keys);
        Assert.All(
            _told.SkipLast(1).Where(t => !t.StartsWith($"ann 1 Done to {revision}:", StringComparison.Ordinal)),
            t => Assert.StartsWith($"ann 1 Done to {revision - 1}:", t, StringComparison.Ordinal));
    }

    [Fact]
    public void All_end_when_the_replica_may_not_tell_any_more()
    {
        _table.Begin(_ann, new WatchRequest(1, KeyRange.All));
        _table.Begin(_ann, new WatchRequest(2, KeyRange.All, From: 1));
        _table.Begin(_bob, new WatchRequest(1, KeyRange.All));
        _told.Clear();
        _table.EndAll();
        Said("ann 0 NotAlive to 0:", "bob 0 NotAlive to 0:");
        Do(APut("k"));
        _table.CatchUp();
        _table.SendProgress();
        Said();
        Assert.Equal((0, 0, 0), (_table.Count, _ann.Share.Watches, _bob.Share.Watches));
    }

    [Fact]
    public void One_that_is_asked_for_again_under_its_id_takes_the_place_of_the_first()
    {
        _table.Begin(_ann, new WatchRequest(1, KeyRange.Only("a")));
        _table.Begin(_ann, new WatchRequest(1, KeyRange.Only("b")));
        _told.Clear();
        Do(APut("a"), APut("b"));
        Said("ann 1 Done to 2: b=v@2");
        _table.End(_ann, 1);
        _table.End(_ann, 1);
        Do(APut("b"));
        Said();
    }

    [Fact]
    public void One_client_leaves_room_for_others()
    {
        for (var i = 1; i <= WatchTable.MaxWatches * 3 / 4; i++)
            _table.Begin(_ann, new WatchRequest(i, KeyRange.Only($"{i}")));
        _told.Clear();
        _table.Begin(_ann, new WatchRequest(1_000_000, KeyRange.All));
        _table.Begin(_bob, new WatchRequest(1, KeyRange.Only("7")));
        Said("ann 1000000 Busy to 0:", "bob 1 Done to 1:");
        Do(APut("7"));
        Said("ann 7 Done to 2: 7=v@2", "bob 1 Done to 2: 7=v@2");
        _table.End(_ann);
        Assert.Equal((1, 0), (_table.Count, _ann.Share.Watches));
    }

    [Theory]
    [InlineData(1, long.MaxValue, 4096)]
    [InlineData(180, 100_000, 75)]
    public void One_client_leaves_ranges_and_memory_for_others(int keyBytes, long maxBytes, int share)
    {
        var table = new WatchTable(_kit.State, Tell, 1000) { MaxBytes = maxBytes };
        var range = KeyRange.Between(new string('a', keyBytes), new string('c', keyBytes));
        for (var i = 1; i <= WatchTable.MaxRanges; i++) table.Begin(_ann, new WatchRequest(i, range));
        _told.Clear();

        table.Begin(_bob, new WatchRequest(1, range));
        table.End(_ann, 1);
        table.Begin(_ann, new WatchRequest(1, range));

        Said("ann 1 Done to 1:", "bob 1 Done to 1:");
        Assert.Equal(share, _ann.Share.Watches);
    }

    [Fact]
    public void What_it_keeps_is_in_memory_of_its_own()
    {
        var message = Encoding.UTF8.GetBytes("..k..");
        _table.Begin(_ann, new WatchRequest(1, KeyRange.OfBounds(message.AsMemory(2, 1), null)));
        Array.Fill(message, (byte)'z');
        _told.Clear();
        Do(APut("l"));
        Said("ann 1 Done to 2: l=v@2");
    }
}
