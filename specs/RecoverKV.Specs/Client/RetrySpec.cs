using System.Collections.Concurrent;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reads;

namespace RecoverKV.Specs.Client;

/// <summary>Pauses between attempts are short, and a long wait for a response ends when it cannot come.</summary>
public sealed class RetrySpec
{
    private const int MaxPause = 250;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly PipelineHarness _h = new() { Timeout = 600_000 };

    [Fact]
    public void No_pause_between_attempts_exceeds_250_ms()
    {
        var random = new Random(1);
        var pauses = Enumerable.Range(1, 1000).Select(failures => Timing.BackoffAfter(failures, random));

        Assert.All(
            [.. pauses, Timing.ConnectRetry, Timing.Probe, Timing.NotAlivePause, 2 * Timing.Poll],
            pause => Assert.InRange(pause + Timing.Sweep, 0, MaxPause));
    }

    // The clock of the harness moves only when a spec moves it, so no timeout ends these waits by accident.
    [Fact]
    public async Task The_wait_for_a_response_ends_when_the_connection_breaks()
    {
        var attempt = AskAsync(NewAttempts());

        _h.Lose("a");

        Assert.Null(await attempt.WaitAsync(Timeout));
    }

    [Theory]
    [InlineData(2, "a", "a b c")]
    [InlineData(2, "b", "a b c")]
    [InlineData(1, "a", "b c")]
    public async Task The_wait_for_a_response_ends_when_the_view_changes(int epoch, string sequencer, string inSync)
    {
        var attempt = AskAsync(NewAttempts());
        _h.Now++;

        _h.Map.Offer(PipelineHarness.View(epoch, sequencer, inSync.Split(' ')), null);

        Assert.Null(await attempt.WaitAsync(Timeout));
    }

    [Fact]
    public async Task Refusals_and_silence_do_not_lengthen_the_wait_for_a_response()
    {
        var attempts = NewAttempts();
        await attempts.PauseAsync(default);
        for (var i = 0; i < 2; i++)
        {
            var attempt = AskAsync(attempts);
            _h.Now += 1_000;
            Assert.Null(await attempt.WaitAsync(Timeout));
        }
    }

    [Fact]
    public async Task A_response_on_a_slow_link_gets_more_time_and_a_dropped_request_is_repeated()
    {
        var (attempts, node) = (NewAttempts(), _h.Map.Named("a"));
        var requests = new ConcurrentQueue<IClientMessage>();
        _h.Send = (_, message) => requests.Enqueue(message);
        var first = AskAsync(attempts);
        node.Heard(_h.Now + 1);
        _h.Now += 1_000;
        Assert.Null(await first.WaitAsync(Timeout));

        var second = AskAsync(attempts);
        _h.Now += 1_500;
        node.Answered(_h.Now, _h.Now);
        await Poll.UntilAsync(() => requests.Count == 3);
        var ids = requests.Cast<CheckpointNode>().Select(r => r.Id).ToList();
        _h.Receive("a", new AdminReply(ids[1], true));

        Assert.Equal(ids[1], ids[2]);
        Assert.NotNull(await second.WaitAsync(Timeout));
    }

    [Theory]
    [InlineData(1_500, false, 1)]
    [InlineData(1_500, true, 2)]
    [InlineData(4_000, false, 2)]
    public async Task A_page_that_may_still_be_arriving_is_not_requested_again(
        int milliseconds, bool hasAnsweredProbe, int expected)
    {
        var (node, requests) = (_h.Map.Named("a"), new ConcurrentQueue<ScanRequest>());
        _h.Send = (_, message) =>
        {
            if (message is ScanRequest scan) requests.Enqueue(scan);
        };
        var page = new Pages(_h.Map, _h.PendingRequests, () => _h.Now, TimeSpan.FromSeconds(10), only: "a")
            .NextAsync(new ScanRequest(0, ReadConsistency.Stale, default, 1), default);

        var later = _h.Now + milliseconds;
        node.Heard(later);
        if (hasAnsweredProbe) node.Answered(later, later);
        _h.Now = later;
        await Poll.UntilAsync(() => node.IsProbed || requests.Count > 1);

        Assert.Equal(expected, requests.DistinctBy(request => request.Id).Count());
        _h.Receive("a", new ScanReply(requests.Last().Id, ReadStatus.Done, [], default));
        await page.WaitAsync(Timeout);
    }

    [Fact]
    public async Task Refusals_do_not_lengthen_the_wait_for_a_write()
    {
        await RefuseAWriteAsync();

        PassWhileNodeAResponds(Timing.MaxWriteRetry + MaxPause);

        Assert.Single(_h.Requests);
    }

    [Fact]
    public async Task A_write_is_sent_again_when_its_sequencer_is_elected_again()
    {
        await RefuseAWriteAsync();
        PassWhileNodeAResponds(1_000);
        Assert.Empty(_h.Requests);

        _h.Map.Offer(PipelineHarness.View(2, "a"), null);
        _h.Pass(Timing.Sweep);

        Assert.Single(_h.Requests);
    }

    [Fact]
    public void Refusals_do_not_lengthen_the_wait_for_a_read()
    {
        _ = _h.Get("k");
        for (var i = 0; i < 4; i++)
        {
            _h.AnswerRead(1, ReadStatus.NotAlive);
            while (_h.SentReads.Count < i + 2) _h.Pass(Timing.Sweep);
        }

        _h.Map.Named(_h.SentReads[^1].To).Heard(_h.Now + 1);
        _h.Sent.Clear();
        _h.Pass(2 * MaxPause);

        Assert.NotEmpty(_h.SentReads);
    }

    [Fact]
    public void A_watch_that_has_not_begun_moves_when_the_view_changes()
    {
        _h.Watches.Open(KeyRange.All, new WatchOptions());
        _h.Pass(500);

        _h.Map.Offer(PipelineHarness.View(2, "b"), null);
        _h.Pass(Timing.Sweep);

        Assert.Equal(2, _h.Sent.Count(s => s.Message is WatchRequest));
    }

    [Fact]
    public void A_keep_alive_in_flight_goes_to_a_new_sequencer_at_once()
    {
        _h.Leases.Keep(1, 1, 9_000, _h.Now, keepAlive: true);
        _h.Pass(3_020);

        _h.Map.Offer(PipelineHarness.View(2, "b"), null);
        _h.Pass(Timing.Sweep);

        Assert.Equal(["a", "b"], _h.Sent.Select(s => s.To));
    }

    private Attempts NewAttempts() => new(_h.Map, _h.PendingRequests, () => _h.Now, timeout: 1_000);

    private Task<AdminReply?> AskAsync(Attempts attempts) =>
        attempts.AskAsync<AdminReply>(_h.Map.Named("a"), id => new CheckpointNode(id), long.MaxValue, default);

    /// <summary>Refuses a write four times, and leaves the fifth copy without a response.</summary>
    private async Task RefuseAWriteAsync()
    {
        await _h.OpenSessionAsync();
        _ = _h.Put("k");
        for (var i = 0; i < 4; i++)
        {
            _h.Answer(7, 2, WriteStatus.Busy, from: "a");
            while (_h.Requests.Count < i + 2) _h.Pass(Timing.Sweep);
        }

        _h.Sent.Clear();
    }

    private void PassWhileNodeAResponds(int milliseconds)
    {
        for (var end = _h.Now + milliseconds; _h.Now < end; _h.Pass(Timing.Sweep))
            _h.Receive("a", PipelineHarness.View(1, "a") with { Id = _h.Now });
    }
}
