using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Leases;

namespace RecoverKV.Specs.Client;

public sealed class LeaseKeeperSpec
{
    private readonly PipelineHarness _h = new();

    [Fact]
    public void Leases_are_kept_alive_every_third_of_their_time_in_one_message_to_the_sequencer()
    {
        var leases = new[] { Keep(1, 9_000), Keep(2, 9_000), Keep(3, 30_000) };
        _h.Pass(2_980);
        Assert.Empty(_h.Sent);
        _h.Pass(20);

        var (to, request) = Asked();
        Assert.Equal(("a", LeaseQuestion.KeepAlive), (to, request.Question));
        Assert.Equal([1, 2], request.Leases);
        for (var i = 0; i < 100; i++)
        {
            Answer(Asked().Request);
            _h.Pass(1_000);
        }

        Assert.All(leases, l => Assert.False(l.IsCancellationRequested));
        Assert.InRange(_h.Sent.Count, 100_000 / 3_020, 60);
    }

    [Fact]
    public void A_lease_is_lost_before_its_time_has_passed_since_the_sending_of_what_was_answered()
    {
        var lease = Keep(1, 9_000);
        _h.Pass(3_000);
        var sentAt = _h.Now;
        var first = Asked().Request;
        // The answer is under way for long, and all later ones are lost.
        _h.Pass(1_000);
        Answer(first);
        _h.Pass(sentAt + 8_080 - _h.Now);
        Assert.False(lease.IsCancellationRequested);

        _h.Pass(20);

        Assert.True(lease.IsCancellationRequested);
        _h.Sent.Clear();
        _h.Pass(9_000);
        Assert.Empty(_h.Sent);
    }

    [Fact]
    public void A_lease_that_the_sequencer_does_not_know_is_lost_and_no_other()
    {
        var (gone, kept) = (Keep(1, 9_000), Keep(2, 9_000));
        _h.Pass(3_000);
        Answer(Asked().Request, gone: 1);

        Assert.Equal((true, false), (gone.IsCancellationRequested, kept.IsCancellationRequested));
        _h.Pass(3_000);
        Assert.Equal([2], Asked().Request.Leases);
    }

    [Fact]
    public void What_is_not_answered_is_asked_again_and_a_new_sequencer_is_asked_at_once()
    {
        var lease = Keep(1, 9_000);
        _h.Pass(3_000);
        Assert.Single(_h.Sent);
        _h.Pass(Timing.WriteRetry);
        Assert.True(_h.Map.Find("a")!.Suspected);
        var before = _h.Sent.Count;
        _h.Pass(1_000);
        // While nobody is known to lead, nobody is asked.
        Assert.Equal(before, _h.Sent.Count);

        _h.Map.Offer(PipelineHarness.View(2, "b"), null);
        _h.Pass(Timing.Sweep);

        Assert.Equal("b", Asked().To);
        Answer(Asked().Request);
        _h.Pass(2_900);
        Assert.False(lease.IsCancellationRequested);
    }

    [Fact]
    public void A_node_that_does_not_lead_is_asked_again_soon()
    {
        Keep(1, 9_000);
        _h.Pass(3_000);
        _h.Receive("a", new LeaseReply(
            Asked().Request.Id, ReadStatus.NotAlive, [], PipelineHarness.View(2, "c")));
        _h.Pass(Timing.Poll + Timing.Sweep);

        Assert.Equal("c", Asked().To);
    }

    [Fact]
    public void A_lease_that_is_not_kept_alive_is_lost_unless_the_application_does_it()
    {
        var lease = _h.Leases.Keep(1, 1, 9_000, _h.Now, keepAlive: false);
        _h.Pass(5_000);
        _h.Leases.Told(new LeaseState(1, 9_000, 9_000, []), _h.Now);
        _h.Pass(8_080);
        Assert.False(lease.IsCancellationRequested);
        _h.Pass(40);

        Assert.True(lease.IsCancellationRequested);
        Assert.Empty(_h.Sent);
    }

    [Fact]
    public void Leases_are_lost_with_their_client_and_when_they_are_given_up()
    {
        var (released, closed) = (Keep(1, 9_000), Keep(2, 9_000));
        _h.Leases.Release(released);
        Assert.Equal((true, false), (released.IsCancellationRequested, closed.IsCancellationRequested));
        _h.Pass(3_000);
        Assert.Equal([2], Asked().Request.Leases);

        _h.Close();

        Assert.True(closed.IsCancellationRequested);
        Assert.True(Keep(3, 9_000).IsCancellationRequested);
    }

    [Fact]
    public void So_many_leases_go_in_several_messages_that_nodes_take_each()
    {
        for (var i = 1; i <= ClientLimits.BatchItems + 1; i++) Keep(i, 9_000);
        _h.Pass(3_000);

        Assert.Equal(
            [ClientLimits.BatchItems, 1], _h.Sent.Select(s => ((LeaseRequest)s.Message).Leases.Count));
    }

    private KeptLease Keep(long id, long timeToLive) => _h.Leases.Keep(id, id, timeToLive, _h.Now, keepAlive: true);

    private (string To, LeaseRequest Request) Asked() => (_h.Sent[^1].To, (LeaseRequest)_h.Sent[^1].Message);

    private void Answer(LeaseRequest request, long gone = 0) => _h.Receive("a", new LeaseReply(
        request.Id, ReadStatus.Done,
        [.. request.Leases.Select(l => new LeaseState(l, l == gone ? 0 : l == 3 ? 30_000 : 9_000, 9_000, []))]));
}
