using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>Where reads go. The members a and b are in-sync, c is outside the set, o is an observer and l a learner.
/// Each node is alone in a zone that has its name.</summary>
public sealed class ReadPreferenceSpec
{
    private readonly PipelineHarness _h = new();

    [Theory]
    [InlineData(null, 0, "a b")]
    [InlineData("a", 0, "a")]
    [InlineData("c", 0, "c")]
    [InlineData("o", 0, "o")]
    [InlineData("l", 0, "a b")]
    [InlineData("nowhere", 0, "a b")]
    [InlineData(null, 5001, "a")]
    [InlineData(null, 5003, "c")]
    [InlineData(null, 5004, "o")]
    public void A_client_prefers_its_zone_and_a_front_its_own_node(string? zone, int own, string nodes)
    {
        Offer(new ReadPreference(zone, new ContactPoint("127.0.0.1", own)));

        Assert.Equal(nodes, Readers());
    }

    [Fact]
    public async Task A_read_that_the_zone_refuses_goes_to_an_in_sync_member_and_later_reads_return()
    {
        Offer(new ReadPreference("o", null));

        var read = _h.Get("k");
        _h.AnswerRead(_h.SentReads[0].Read.Id, ReadStatus.NotAlive, from: "o");
        Assert.Matches("^o [ab]$", string.Join(' ', _h.SentReads.Select(sent => sent.To)));
        _h.AnswerRead(_h.SentReads[1].Read.Id, ReadStatus.Done, from: _h.SentReads[1].To);
        Assert.Equal(("v", "a b"), ((await read).Text, Readers()));

        _h.Pass(Timing.NotAlivePause);
        Assert.Equal("o", Readers());
    }

    [Fact]
    public void An_observer_that_was_lost_is_probed_and_used_again_when_it_responds()
    {
        Offer(new ReadPreference("o", null));

        _h.Lose("o");
        Assert.Equal(("a b", false), (Readers(), _h.Map.IsIdle));
        _h.Pass(Timing.Probe);
        Assert.NotEqual(0, _h.Map.Find("o")!.NextProbe);

        _h.Receive("o", View());
        Assert.Equal("o", Readers());
    }

    [Fact]
    public void A_view_without_zones_keeps_the_known_ones()
    {
        Offer(new ReadPreference("c", null));

        _h.Map.Offer(PipelineHarness.View(3, "a", "a", "b"), null);

        Assert.Equal("c", Readers());
    }

    private static ClusterView View()
    {
        var view = PipelineHarness.View(2, "a", "a", "b");
        return view with
        {
            Nodes = [.. view.Nodes.Select(node => node with { Zone = node.Node })],
            Learners =
            [
                new("o", "127.0.0.1", 5004, false) { Zone = "o", IsObserver = true },
                new("l", "127.0.0.1", 5005, false) { Zone = "l" },
            ],
        };
    }

    private void Offer(ReadPreference preference)
    {
        _h.Map.Preference = preference;
        _h.Map.Offer(View(), null);
    }

    private string Readers() => string.Join(' ', Enumerable.Range(0, 6)
        .Select(_ => _h.Map.PickReader(ReadConsistency.Linearizable).Node).Distinct().Order());
}
