using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Watches;

namespace RecoverKV.Specs.Client;

public sealed class WatchKeeperSpec
{
    private readonly PipelineHarness _h = new();

    [Fact]
    public void Only_whole_revisions_are_told_and_the_last_event_of_each_is_marked()
    {
        var watch = Begin(from: 5);
        Tell(watch, 5, Put("a", 5), Put("b", 5), Put("a", 6));
        Assert.Equal(["a5", "b5."], Taken(watch));

        Tell(watch, 5, Put("b", 6));
        Assert.Empty(Taken(watch));
        Tell(watch, 7, Delete("c", 7));

        Assert.Equal(["a6", "b6.", "-c7."], Taken(watch));
    }

    [Theory]
    [InlineData(WatchStatus.NotAlive)]
    [InlineData(WatchStatus.Busy)]
    [InlineData(WatchStatus.OtherStore)]
    internal void Another_node_goes_on_behind_the_last_whole_revision(WatchStatus status)
    {
        var watch = Begin(from: 5);
        var (first, id) = (watch.Node!.Node, watch.Id);
        Tell(watch, 8, Put("a", 8), Put("a", 9));
        Answer(watch, new WatchAnswer(id, status, [], 0));
        _h.Pass(Timing.MaxBackoff);

        var (to, request) = Asked(watch);
        Assert.NotEqual(first, to);
        Assert.NotEqual(id, request.Id);
        Assert.Equal(9, request.From);
        // What the other node tells of what was told already, and late answers of the first, are passed over.
        _h.Receive(first, new WatchReplies([new WatchAnswer(id, WatchStatus.Done, [Put("late", 9)], 9)]));
        Tell(watch, 10, Put("a", 8), Put("a", 9), Put("b", 9), Put("a", 10));
        Assert.Equal(["a8.", "a9", "b9.", "a10."], Taken(watch));
    }

    [Fact]
    public void A_watch_reports_that_it_has_no_node_and_the_revision_at_which_it_has_caught_up()
    {
        var reported = new List<long>();
        var watch = _h.Watches.Open(KeyRange.All, new() { FromRevision = 5, CurrentAt = reported.Add });
        Tell(watch, 4);
        _h.Lose(watch.Node!.Node);
        Tell(watch, 4);
        Tell(watch, 6, Put("a", 6));
        Assert.Equal([WatchOptions.NotServed], reported);

        Tell(watch, 8);
        Answer(watch, new WatchAnswer(0, WatchStatus.Done, [], 9));
        Assert.Equal([WatchOptions.NotServed, 8, 9], reported);
    }

    [Fact]
    public void A_connection_that_breaks_takes_its_watches_with_it_and_no_others()
    {
        var (first, second) = (Begin(from: 5), Begin(from: 5));
        Assert.NotEqual(first.Node, second.Node);
        var (left, stays) = (first.Node!.Node, second.Id);
        _h.Sent.Clear();

        _h.Lose(left);

        Assert.NotEqual(left, first.Node!.Node);
        Assert.Equal(stays, second.Id);
        Assert.IsType<WatchRequest>(Assert.Single(_h.Sent).Message);
    }

    [Fact]
    public void A_watch_from_now_on_that_has_not_begun_begins_anew()
    {
        var watch = _h.Watches.Open(KeyRange.All, new WatchOptions());
        Assert.Equal(0, Asked(watch).Request.From);
        _h.Lose(watch.Node!.Node);
        Assert.Equal(0, Asked(watch).Request.From);
        Tell(watch, 20);
        _h.Lose(watch.Node!.Node);

        // From here on it has a begin: nothing behind it may be left out.
        _h.Pass(Timing.MaxBackoff);
        Assert.Equal(21, Asked(watch).Request.From);
    }

    [Fact]
    public void Progress_of_a_connection_is_that_of_all_its_watches_that_have_begun()
    {
        var watch = Begin(from: 5);
        var elsewhere = Begin(from: 5);
        var amid = At(watch.Node!.Node);
        Tell(amid, 5, Put("a", 6));
        var notBegun = At(watch.Node!.Node, answers: false);

        Answer(watch, new WatchAnswer(0, WatchStatus.Done, [], 90));

        Assert.Equal([91, 5, 6, 5], new[] { watch, elsewhere, amid, notBegun }.Select(w => w.Next));
    }

    [Fact]
    public void Who_wants_progress_is_told_the_begin_first_and_each_step_once()
    {
        var options = new WatchOptions { Progress = true };
        var now = _h.Watches.Open(KeyRange.All, options);
        Assert.Empty(Taken(now));
        Tell(now, 20);
        Tell(now, 20);
        Tell(now, 21, Put("a", 21));
        Tell(now, 30);
        Assert.Equal(["=20.", "a21.", "=30."], Taken(now));

        var past = _h.Watches.Open(KeyRange.All, options with { FromRevision = 5 });
        Tell(past, 6, Put("a", 5), Put("b", 6));
        Assert.Equal(["=4.", "a5.", "b6."], Taken(past));
    }

    [Fact]
    public void A_silent_node_is_left_within_two_seconds()
    {
        var watch = Begin(from: 5);
        Tell(watch, 7);
        var (silent, id) = (watch.Node!.Node, watch.Id);
        _h.Pass(Timing.WatchSilence + 100);
        Assert.True(watch.Node!.IsProbed);
        Assert.Equal(id, watch.Id);

        _h.Pass(2000 - Timing.WatchSilence - 100);

        Assert.NotEqual(silent, watch.Node!.Node);
        Assert.Equal(8, Asked(watch).Request.From);
        // It may only stand still, and would go on telling for nobody.
        Assert.Contains(_h.Sent, s => s.To == silent && s.Message is CancelWatch cancel && cancel.Id == id);
    }

    [Fact]
    public void A_node_without_news_that_answers_questions_is_not_left()
    {
        var watch = Begin(from: 5);
        var id = watch.Id;
        for (var i = 0; i < 20; i++)
        {
            _h.Pass(Timing.WatchSilence + 500);
            _h.Reached(watch.Node!.Node);
        }

        Assert.Equal(id, watch.Id);
    }

    [Fact]
    public void A_node_that_is_suspected_for_a_moment_keeps_its_watches()
    {
        var watch = Begin(from: 5);
        var id = watch.Id;
        _h.Pass(500);
        watch.Node!.Suspect();
        _h.Pass(300);
        _h.Reached(watch.Node!.Node);
        _h.Pass(Timing.WatchSilence);

        Assert.Equal(id, watch.Id);
    }

    [Fact]
    public void A_large_message_over_a_thin_line_is_no_silence()
    {
        var watch = Begin(from: 5);
        var id = watch.Id;
        for (var i = 0; i < 20; i++)
        {
            _h.Pass(500);
            _h.StillComing(watch.Node!.Node);
        }

        Assert.Equal(id, watch.Id);
    }

    [Fact]
    public void A_client_that_stood_still_itself_does_not_take_nodes_for_silent()
    {
        var watch = Begin(from: 5);
        var id = watch.Id;
        _h.Now += 60_000;
        _h.Pass(Timing.Sweep);
        // What has come meanwhile is read now.
        Tell(watch, 6);
        _h.Pass(Timing.WatchSilence);

        Assert.Equal(id, watch.Id);
    }

    [Fact]
    public void A_node_that_does_not_begin_a_watch_is_left_with_more_patience_each_time()
    {
        var watch = _h.Watches.Open(KeyRange.All, new WatchOptions());
        foreach (var timeout in new[] { Timing.WatchBegin, 2 * Timing.WatchBegin })
        {
            var id = watch.Id;
            for (var waited = 0; waited < timeout - 500; waited += 500) Live();
            Assert.Equal(id, watch.Id);
            Live();
            Assert.NotEqual(id, watch.Id);
        }

        void Live()
        {
            _h.Pass(500);
            foreach (var node in _h.Map.Table!.Nodes) node.Heard(_h.Now);
        }
    }

    [Fact]
    public void While_no_node_may_tell_none_is_asked()
    {
        var watch = Begin(from: 5);
        foreach (var node in new[] { "a", "b", "c" }) _h.Lose(node);
        _h.Sent.Clear();
        _h.Pass(5_000);
        Assert.Empty(_h.Sent);

        _h.Map.Find("b")!.Heard(_h.Now);
        _h.Pass(Timing.Sweep);

        Assert.Equal(("b", 5), (Asked(watch).To, Asked(watch).Request.From));
    }

    [Fact]
    public async Task Where_history_has_gone_by_the_watch_ends_behind_what_was_told()
    {
        var watch = Begin(from: 5);
        Tell(watch, 5, Put("a", 5));
        Answer(watch, new WatchAnswer(watch.Id, WatchStatus.Compacted, [], 40));

        Assert.Equal(["a5."], Taken(watch));
        var e = await Assert.ThrowsAsync<CompactedException>(() => watch.Batches.WaitToReadAsync().AsTask());
        Assert.Equal(40, e.FirstRevision);
        _h.Sent.Clear();
        _h.Pass(5_000);
        Assert.Empty(_h.Sent);
    }

    [Theory]
    [InlineData(20_000, 10)]
    [InlineData(50, 100_000)]
    public void What_the_application_does_not_take_is_asked_for_later(int changes, int bytes)
    {
        var watch = Begin(from: 1);
        var told = 0;
        for (; watch.Node is not null; told++)
            Tell(watch, told + 1, Put("k", told + 1, bytes), Put("begun", told + 2));
        Assert.InRange(told, 2, changes);
        Assert.IsType<CancelWatch>(_h.Sent[^1].Message);
        _h.Pass(5_000);
        Assert.Null(watch.Node);

        while (!watch.IsEmpty)
        {
            Assert.Null(watch.Node);
            _h.Watches.Take(watch);
        }

        Assert.Equal(told + 1, Asked(watch).Request.From);
    }

    [Fact]
    public void A_single_revision_of_any_size_is_told_as_a_whole()
    {
        var watch = Begin(from: 5);
        for (var i = 0; i < 3 * OpenWatch.MaxEvents; i++) Tell(watch, 4, Put($"k{i}", 5));
        Tell(watch, 5);

        Assert.Equal(3 * OpenWatch.MaxEvents, Taken(watch).Count);
        Assert.Equal(6, Asked(watch).Request.From);
    }

    [Fact]
    public void What_a_node_tells_of_a_watch_that_went_elsewhere_is_cancelled_there()
    {
        var watch = Begin(from: 5);
        var (left, id) = (watch.Node!.Node, watch.Id);
        _h.Lose(left);
        _h.Sent.Clear();

        _h.Receive(left, new WatchReplies([new WatchAnswer(id, WatchStatus.Done, [Put("a", 5)], 5)]));

        Assert.Equal((left, new CancelWatch(id)), Assert.Single(_h.Sent));
        Assert.Empty(Taken(watch));
    }

    [Fact]
    public async Task A_watch_that_is_broken_off_is_cancelled_at_its_node()
    {
        var all = _h.Watches.EventsAsync(KeyRange.All, new WatchOptions(), default);
        await using (var events = all.GetAsyncEnumerator())
        {
            Assert.Empty(_h.Sent);
            var next = events.MoveNextAsync();
            var (to, request) = (_h.Sent[0].To, (WatchRequest)_h.Sent[0].Message);
            _h.Receive(to, new WatchReplies([new WatchAnswer(request.Id, WatchStatus.Done, [], 3)]));
            _h.Receive(to, new WatchReplies([new WatchAnswer(request.Id, WatchStatus.Done, [Put("a", 4)], 4)]));
            Assert.True(await next);
            Assert.Equal("a", events.Current.Item.Key.ToString());
            Assert.Single(_h.Sent);
        }

        Assert.IsType<CancelWatch>(_h.Sent[^1].Message);
        _h.Sent.Clear();
        _h.Pass(5_000);
        Assert.Empty(_h.Sent);
    }

    [Fact]
    public async Task Watches_end_with_their_client_and_with_a_node_that_knows_none()
    {
        var (refused, closed) = (Begin(from: 5), Begin(from: 5));
        _h.Receive(refused.Node!.Node, new Unsupported("WQ"));
        await Assert.ThrowsAsync<NotDoneException>(() => refused.Batches.WaitToReadAsync().AsTask());
        Assert.NotNull(closed.Node);

        _h.Close();

        await Assert.ThrowsAsync<NotDoneException>(() => closed.Batches.WaitToReadAsync().AsTask());
        Assert.Throws<ObjectDisposedException>(() => _h.Watches.Open(KeyRange.All, new WatchOptions()));
    }

    private OpenWatch Begin(long from)
    {
        var watch = _h.Watches.Open(KeyRange.All, new WatchOptions { FromRevision = from });
        Tell(watch, from - 1);
        return watch;
    }

    /// <summary>One more at a certain node.</summary>
    private OpenWatch At(string node, bool answers = true)
    {
        while (true)
        {
            var watch = _h.Watches.Open(KeyRange.All, new WatchOptions { FromRevision = 5 });
            if (watch.Node!.Node != node) continue;
            if (answers) Tell(watch, 4);
            return watch;
        }
    }

    private (string To, WatchRequest Request) Asked(OpenWatch watch)
    {
        var (to, message) = _h.Sent.Last(s => s.Message is WatchRequest request && request.Id == watch.Id);
        Assert.Equal(watch.Node!.Node, to);
        return (to, (WatchRequest)message);
    }

    private void Tell(OpenWatch watch, long revision, params WatchChange[] changes) =>
        Answer(watch, new WatchAnswer(watch.Id, WatchStatus.Done, changes, revision));

    private void Answer(OpenWatch watch, WatchAnswer answer) =>
        _h.Receive(watch.Node!.Node, new WatchReplies([answer]));

    private static WatchChange Put(string key, long revision, int bytes = 1) =>
        new(new KeyValue(key, new byte[bytes], revision, revision, 1, 0, revision));

    private static WatchChange Delete(string key, long revision) =>
        new(new KeyValue(key, default, 0, revision, 0, 0, 0));

    /// <summary>Each as a word: "-" for deletions, "=" for progress, and a dot behind the last of a revision.</summary>
    private List<string> Taken(OpenWatch watch)
    {
        var words = new List<string>();
        while (_h.Watches.Take(watch) is { } events)
        {
            foreach (var e in events)
            {
                var sign = e.Kind switch { WatchEventKind.Put => "", WatchEventKind.Delete => "-", _ => "=" };
                words.Add($"{sign}{e.Item.Key}{e.Revision}{(e.IsLast ? "." : "")}");
            }
        }

        return words;
    }
}
