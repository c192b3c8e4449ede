using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>Calls continue when a node announces a view. No sweep runs in these specs.</summary>
public sealed class AnnouncedViewSpec
{
    private readonly PipelineHarness _h = new();

    [Fact]
    public void A_client_asks_the_other_members_once_when_it_loses_its_sequencer()
    {
        _h.Lose("b");
        Assert.Empty(_h.Questions);

        _h.Lose("a");
        _h.Lose("a");

        Assert.Equal(2, _h.Questions.Count);
    }

    [Fact]
    public async Task Unanswered_batches_do_not_hold_back_their_own_retry()
    {
        await _h.OpenSessionAsync();
        var writes = _h.FillTheAir();
        _h.Lose("a");

        Announce();

        Assert.Equal(Enumerable.Repeat("b", writes.Count), _h.Requests.Select(sent => sent.To));
    }

    [Fact]
    public async Task A_refused_write_continues()
    {
        await _h.OpenSessionAsync();
        _ = _h.Put("k");
        _h.Receive("a", new WriteReplies([new(7, 2, WriteStatus.NotSequencer, 0, [])], PipelineHarness.View(1, null)));
        Assert.Equal(2, _h.Questions.Count);

        Announce();

        Assert.Equal("b", Assert.Single(_h.Requests).To);
    }

    [Fact]
    public void A_read_that_all_nodes_refused_continues()
    {
        _ = _h.Get("k");
        for (var i = 0; i < 3; i++)
            _h.AnswerRead(_h.SentReads[i].Read.Id, ReadStatus.NotAlive, from: _h.SentReads[i].To);

        Announce();

        Assert.Equal("b", Assert.Single(_h.SentReads).To);
    }

    [Fact]
    public void A_watch_that_all_nodes_refused_continues()
    {
        var watch = _h.Watches.Open(KeyRange.All, new WatchOptions { FromRevision = 5 });
        for (var i = 0; i < 3; i++)
            _h.Receive(watch.Node!.Node, new WatchReplies([new(watch.Id, WatchStatus.NotAlive, [], 0)]));
        Assert.Null(watch.Node);

        Announce();

        Assert.Equal("b", Assert.Single(_h.Sent, sent => sent.Message is WatchRequest).To);
    }

    [Fact]
    public void A_keep_alive_that_is_due_continues()
    {
        _h.Leases.Keep(id: 5, granted: 5, timeToLive: 10_000, _h.Now, keepAlive: true);
        _h.Lose("a");
        _h.Now += 5000;

        Announce();

        Assert.Equal("b", Assert.Single(_h.Sent, sent => sent.Message is LeaseRequest).To);
    }

    private void Announce()
    {
        _h.Sent.Clear();
        _h.Receive("b", PipelineHarness.View(2, "b", "b", "c"));
    }
}
