using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Repair;

namespace RecoverKV.Specs.Logs;

/// <summary>How many steps of a recovery become few lines.</summary>
public sealed class RecoverySummarySpec
{
    private readonly List<string> _lines = [];
    private readonly RecoverySummary _summary;

    public RecoverySummarySpec() => _summary = new("n", entry => _lines.Add(entry.Message));

    [Fact]
    public void Responses_in_any_order_join_into_gaps_with_their_peers()
    {
        var gaps = new FilledGaps();
        foreach (var (first, last, peer) in new[] { (20, 25, "a"), (7, 9, "b"), (1, 3, "a"), (4, 6, "a") })
            gaps.Add(new UidRange(new(first), new(last)), new NodeId(peer));

        Assert.Null(gaps.TakeBefore(new(9)));
        var gap = gaps.TakeBefore(new(10))!;
        Assert.Equal(("1..9", "a b"), ($"{gap.Uids}", string.Join(' ', gap.Peers)));
        Assert.Null(gaps.TakeBefore(new(10)));
        Assert.Equal("20..25", $"{gaps.TakeBefore(new(99))!.Uids}");
    }

    [Fact]
    public void A_thousand_spaces_take_one_line_once_all_have_started()
    {
        for (var i = 0; i < 1000; i++)
        {
            Tick(seconds: 0, areAllLoaded: false);
            var space = _summary.For($"s{i:000}");
            space.Replayed(hasCheckpoint: i < 10, events: 2);
            space.Filled(uids: 3, ["a"]);
            space.End();
        }

        Tick(seconds: 1);
        Tick(seconds: 100);

        Assert.Equal(
            "n has 1000 key spaces in sync (s000, s001, s002, ...): it loaded 10 checkpoints, replayed 2000 events "
            + "from SQLite, and filled 1000 gaps of 3000 uids from a",
            Assert.Single(_lines));
    }

    [Fact]
    public void A_space_without_a_quorum_is_named_once_and_a_new_space_never()
    {
        foreach (var name in new[] { "good", "stuck" }) _summary.For(name).Replayed(hasCheckpoint: false, events: 1);
        _summary.For("new").Replayed(hasCheckpoint: false, events: 0);
        foreach (var name in new[] { "good", "new" }) _summary.For(name).End();

        for (var seconds = 0; seconds < 300; seconds++) Tick(seconds);
        _summary.For("stuck").End();
        Tick(seconds: 300);

        Assert.Equal(
            ["n has 1 key space in sync, and 1 still recovering (stuck)", "n has 2 key spaces in sync (good, stuck)"],
            _lines.Select(line => line.Split(':')[0]));
    }

    private void Tick(int seconds, bool areAllLoaded = true) =>
        _summary.Tick(TimeSpan.FromSeconds(seconds), () => areAllLoaded);
}
