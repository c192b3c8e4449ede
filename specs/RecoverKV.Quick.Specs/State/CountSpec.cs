using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.State;

/// <summary>A count uses the ordered index, also in the past.</summary>
public sealed class CountSpec
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_index_gives_the_count_of_a_walk_at_every_revision(int seed)
    {
        var (kit, random) = (new StateKit(), new Random(seed));
        for (var i = 0; i < 300; i++) kit.Put($"k{i:D3}", "v");
        for (var i = 0; i < 100; i++)
        {
            var key = $"k{random.Next(400):D3}";
            // A nested transaction can change a key twice in one revision.
            kit.Do(random.Next(4) switch
            {
                0 => Then(APut(key)),
                1 => Then(ADelete(KeyRange.Prefix(key[..^random.Next(2)]))),
                2 => Then(Operation.Nested(Then(APut(key))), Operation.Nested(Then(ADelete(key)))),
                _ => Then(APut(key), APut($"{key}+")),
            });
            if (i == 30) kit.Propose(new Compact(kit.State.Revision - 5));
        }

        foreach (var state in new[] { kit.State, MemoryCheckpoint.Restore(kit.State.Capture(), new()) })
        {
            foreach (var range in new[] { KeyRange.All, KeyRange.Between("k050", "k350") })
            {
                for (var revision = state.Compacted; revision <= state.Revision; revision++)
                {
                    var point = state.Keys.History.LastOf(revision);
                    var walked = state.Keys.Within(range, false, point).LongCount(key => key.Record is not null);
                    Assert.Equal(walked, state.Keys.CountByIndex(range, point));
                }
            }
        }
    }

    [Fact]
    public void A_count_of_many_keys_takes_one_page()
    {
        var kit = new StateKit();
        for (var i = 0; i < 20_000; i++) kit.Put($"k{i}", "v");
        var query = new RangeQuery { CountOnly = true, Revision = kit.State.Revision - 10 };

        var page = kit.State.Answer(new ScanRequest(1, ReadConsistency.Stale, default, 1, Query: query), 1000);

        Assert.Equal((19_990, true), (page.Count, page.Next.IsEmpty));
    }

    [Fact]
    public void A_point_within_a_revision_needs_a_walk()
    {
        var kit = new StateKit();
        kit.Do(Then(APut("a"), APut("b")));
        var keys = kit.State.Keys;

        Assert.Null(keys.CountByIndex(KeyRange.All, keys.History.Last - 1));
        Assert.Equal(1, keys.Count(KeyRange.All, keys.History.Last - 1));
    }
}
