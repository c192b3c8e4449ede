using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;

namespace RecoverKV.Specs.Protocol;

/// <summary>R13: what the sequencer adds to the log by itself.</summary>
public sealed class UpkeepSpec
{
    private static WriteRequest Grant => WriteRequestCodec.Create(1, 2, 0, [], command: new GrantLease(7, 500));

    private static Command[] Proposed(Effect[] effects) =>
    [
        .. effects.OfType<Effect.Journal>().Select(j => j.Fact).OfType<EntriesAppended>()
            .SelectMany(f => f.Batch.Requests).Select(r => r.Command).OfType<Command>(),
    ];

    // Lets time pass, commits the entries of the lease clock, and returns the other proposals.
    private static List<Command> Pass(CoreKit kit, int milliseconds, int follower = 2)
    {
        List<Command> others = [];
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            others.AddRange(
                Proposed(kit.Run(10, kit.Core.Applied.Value, follower)).Where(c => c is not AdvanceLeaseClock));
            if (others.Count == 0) CommitAll(kit);
        }

        return others;
    }

    private static void CommitAll(CoreKit kit)
    {
        kit.DiskCatchesUp();
        kit.AllAcknowledge(kit.Core.Contiguous.Value);
    }

    private static CoreKit WithLease()
    {
        var kit = Sequencer([1, 2], log: 1);
        kit.Run(120, 1, 2);
        kit.Submit(Ann, Grant);
        kit.AllAcknowledge(2);
        return kit;
    }

    private static LeaseState? KeepAlive(CoreKit kit)
    {
        kit.Core.Ask(kit.Now, Ann, new LeaseRequest(1, LeaseQuestion.KeepAlive, [7]));
        var confirm = Assert.IsType<Confirm>(Assert.Single(kit.Take().SentTo(2)));
        var answer = kit.Receive(2, new ConfirmReply(E(2), confirm.Run, confirm.Number))
            .OfType<Effect.AnswerLeases>().SingleOrDefault()?.Reply;
        return answer is null ? null : Assert.Single(answer.Leases);
    }

    [Fact]
    public void R13_a_lease_ends_by_the_log_once_its_time_is_over()
    {
        var kit = WithLease();
        Assert.Empty(Pass(kit, 490));
        var end = Assert.IsType<EndLeases>(Assert.Single(Pass(kit, 20)));
        Assert.Equal((7, 2), Assert.Single(end.Leases));
        Assert.NotNull(kit.Core.State.Leases.Find(7));
        CommitAll(kit);
        Assert.Null(kit.Core.State.Leases.Find(7));
    }

    [Fact]
    public void R13_a_lease_that_is_kept_alive_has_its_whole_time_again()
    {
        var kit = WithLease();
        Pass(kit, 200);
        // The first renewal waits for the log.
        Assert.Null(KeepAlive(kit));
        Pass(kit, 200);
        Assert.Equal((500, 500), KeepAlive(kit) is { } s ? (s.TimeToLive, s.Left) : default);
        Assert.Empty(Pass(kit, 490));
        Assert.IsType<EndLeases>(Assert.Single(Pass(kit, 20)));
        // It is ending: who hears now that it lives would rely on it.
        Assert.Equal(0, KeepAlive(kit)?.TimeToLive);
    }

    [Fact]
    public void R13_a_pause_of_the_process_takes_no_time_from_a_lease()
    {
        var kit = WithLease();
        kit.Later(400);
        Assert.Empty(Pass(kit, 380));
    }

    [Fact]
    public void R13_who_was_handed_over_to_counts_when_the_one_before_keeps_nothing_alive_any_more()
    {
        var kit = Alive(2, log: 1, committed: 1);
        kit.Receive(1, new Append(E(1), new Batch(E(1), U(2), [Grant]), U(1)));
        kit.DiskCatchesUp();
        kit.Receive(1, new Handover(E(1)));
        var start = kit.Now;
        kit.Succeed(2, [Member(3)], [Member(3)], View1(), contiguous: 2);
        // n1 has not promised: it may answer for a second, and the lease has half a second from then on.
        Assert.Equal(start + Ms(1000), kit.Now);
        Assert.Empty(Pass(kit, 490, follower: 3));
        Assert.IsType<EndLeases>(Assert.Single(Pass(kit, 20, follower: 3)));
    }

    [Fact]
    public void R13_history_is_given_up_after_its_time()
    {
        var kit = Sequencer(log: 9, options: o => o with { HistoryTime = Ms(800) });
        Assert.Empty(Proposed(kit.Run(790, 9, 2, 3)));
        var compact = Assert.IsType<Compact>(Assert.Single(Proposed(kit.Run(120, 9, 2, 3))));
        Assert.Equal(9, compact.Revision);
        kit.AllAcknowledge(10);
        Assert.Equal(9, kit.Core.State.Compacted);
        Assert.Empty(Proposed(kit.Run(2000, 10, 2, 3)));
    }

    [Fact]
    public void R13_history_is_given_up_where_it_has_too_many_bytes()
    {
        var kit = Sequencer(log: 100, options: o => o with { HistoryBytes = 2000 });
        var compact = Assert.IsType<Compact>(Assert.Single(Proposed(kit.Run(120, 100, 2, 3))));
        kit.AllAcknowledge(101);
        Assert.Equal(compact.Revision, kit.Core.State.Compacted);
        Assert.InRange(kit.Core.State.History.KeptBytes, 1, 1500);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R13_history_is_halved_for_any_node_that_lacks_the_memory(bool isFollower)
    {
        var kit = Sequencer(log: 100);
        if (isFollower) kit.Receive(2, Ack(kit, 2, round: 1, contiguous: 100) with { Lacks = Lack.History });
        else kit.Core.Grant(new(long.MaxValue, null) { HasExcessHistory = true });
        Assert.InRange(Assert.IsType<Compact>(Assert.Single(Proposed(kit.Run(120, 100, 2, 3)))).Revision, 48, 54);
    }

    [Fact]
    public void R13_without_a_time_limit_history_is_compacted_only_for_its_size()
    {
        var small = Sequencer(log: 100, options: o => o with { HistoryTime = TimeSpan.MaxValue });
        var large = Sequencer(log: 100, options: o => o with { HistoryTime = TimeSpan.MaxValue, HistoryBytes = 2000 });
        Assert.Empty(Proposed(small.Run(400_000, 100, 2, 3)));
        Assert.IsType<Compact>(Assert.Single(Proposed(large.Run(120, 100, 2, 3))));
    }

    [Fact]
    public void R12_the_common_version_is_that_of_the_oldest_node()
    {
        var kit = Sequencer(log: 9);
        Assert.Equal(Header.BaseVersion, kit.Core.CommonVersion);
        kit.Run(120, 9, 2, 3);
        Assert.Equal(Header.NewestVersion, kit.Core.CommonVersion);
        kit.Receive(3, Ack(kit, 2, round: 2, contiguous: 9) with { Version = Header.NewestVersion - 1 });
        Assert.Equal(Header.NewestVersion - 1, kit.Core.CommonVersion);
    }

    [Fact]
    public void R13_while_nobody_knows_who_is_in_the_next_view_no_command_waits_for_it()
    {
        var kit = Sequencer(log: 1);
        kit.Run(120, 1, 2, 3);
        kit.RunUntil(Sends<Canvass>, 1, 2);
        kit.Receive(2, new CanvassReply(E(3), true, E(2)));
        Assert.False(kit.Core.IsSequencer);
        Assert.DoesNotContain(kit.Submit(Ann, R(2)), e => e is Effect.AnswerWrite);
        Assert.Contains(
            kit.Submit(Ann, WriteRequestCodec.Create(1, 3, 0, [], command: new GrantLease(7, 500))),
            e => e is Effect.AnswerWrite { Answer.Status: WriteStatus.Busy });
    }
}
