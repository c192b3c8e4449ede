using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Protocol;

/// <summary>R13: restarts and fail-overs delay the expiry of a lease by a bounded time, and never bring it
/// forward.</summary>
public sealed class LeaseAgesSpec
{
    private const int Ttl = 20_000;
    private const long Id = 7;

    private CoreKit _kit = CoreKit.Start(1, 1, []);
    private long _number;

    public LeaseAgesSpec()
    {
        AwaitService();
        _kit.Submit(Ann, R(1));
        Serve(100);
    }

    private static Command Create(bool isKey) => isKey
        ? Then(new TransactionOperation.Put("k", default, TimeToLive: Ttl))
        : new GrantLease(Id, Ttl);

    [Theory]
    [InlineData(true, false, 7000)]
    [InlineData(true, true, 7000)]
    [InlineData(false, false, 7000)]
    [InlineData(false, true, 7000)]
    [InlineData(true, true, 300)]
    [InlineData(false, false, 300)]
    public void R13_restarts_do_not_keep_a_lease_alive(bool isKey, bool withCheckpoints, int uptime)
    {
        Submit(Create(isKey));
        var (served, running, restarts) = (0, 0, 0);
        while (_kit.Core.State.Leases.Count > 0 && served < 3 * Ttl)
        {
            Serve(100);
            (served, running) = (served + 100, running + 100);
            if (served % uptime != 0) continue;
            running += Restart(withCheckpoints);
            restarts++;
        }

        Assert.InRange(isKey ? running : served, Ttl - 30, int.MaxValue);
        Assert.InRange(served, 0, Ttl + LeaseClock.MaxStep + restarts * Math.Min(1000, uptime / 2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void R13_a_renewed_lease_has_its_full_time_after_any_restart_and_expires_once_renewals_stop(
        bool withCheckpoints)
    {
        Submit(Create(isKey: false));
        for (var round = 0; round < 3; round++)
        {
            Serve(Ttl - 1000);
            Assert.Equal(Ttl, Assert.Single(Replies([.. KeepAlive(Id), .. Serve(30)])).Leases[0].Left);
            Restart(withCheckpoints);
        }

        Serve(Ttl / 2);
        Restart(withCheckpoints);
        Serve(Ttl / 2 - 100);
        Assert.Equal(1, _kit.Core.State.Leases.Count);
        Serve(1200);
        Assert.Equal(0, _kit.Core.State.Leases.Count);
    }

    [Fact]
    public void R13_only_the_first_keep_alive_of_a_tenure_waits_for_the_log()
    {
        Submit(Create(isKey: false));
        Assert.Empty(Replies([.. KeepAlive(Id), .. _kit.Wait(50)]));
        Assert.Equal(ReadStatus.Done, Assert.Single(Replies(Serve(30))).Status);
        Serve(5000);
        Assert.Equal(ReadStatus.Done, Assert.Single(Replies(KeepAlive(Id))).Status);
        Assert.All(Entries(Serve(5000)), entry => Assert.Empty(entry.Renewed));
    }

    [Fact]
    public void R13_the_first_keep_alive_does_not_wait_for_a_backlog_of_writes()
    {
        Submit(Create(isKey: false));
        var put = Then(new TransactionOperation.Put("k", new byte[400_000]));
        Submit([.. Enumerable.Repeat(put, 100)]);
        var submitted = _kit.Core.Applied;

        Assert.Equal(ReadStatus.Done, Assert.Single(Replies([.. KeepAlive(Id), .. Serve(50)])).Status);
        var answered = _kit.Core.Applied;
        Serve(1000);
        Assert.InRange(answered.Value, submitted.Value + 1, _kit.Core.Applied.Value - 20);
    }

    [Fact]
    public void R13_a_keep_alive_that_cannot_be_logged_is_refused_so_that_its_client_retries()
    {
        Submit(Create(isKey: false));
        Assert.Equal(ReadStatus.NotAlive, Assert.Single(Replies([.. KeepAlive(Id), .. _kit.Wait(1010)])).Status);
    }

    [Fact]
    public void R13_the_log_gets_one_entry_a_second_for_any_number_of_leases_and_none_without_leases()
    {
        Assert.Empty(Entries(Serve(5000)));
        long[] ids = [.. Enumerable.Range(1, 3000).Select(id => (long)id)];
        foreach (var some in ids.Chunk(500)) Submit([.. some.Select(id => new GrantLease(id, Ttl))]);
        Assert.Equal(ids.Length, Assert.Single(Replies([.. KeepAlive(ids), .. Serve(100)])).Leases.Count);

        var entries = Entries([.. Serve(5000), .. KeepAlive(ids), .. Serve(5000)]);
        Assert.InRange(entries.Length, 9, 11);
        Assert.All(entries, entry => Assert.Empty(entry.Renewed));

        Serve(Ttl);
        Assert.Equal(0, _kit.Core.State.Leases.Count);
        Assert.Empty(Entries(Serve(5000)));
    }

    [Fact]
    public void R13_a_pause_of_the_sequencer_is_not_logged_as_time()
    {
        Submit(Create(isKey: false));
        var before = _kit.Core.State.Leases.Clock.Reading;
        _kit.Later(900);
        Serve(10);
        Assert.InRange(_kit.Core.State.Leases.Clock.Reading - before, 100, 200);
    }

    [Fact]
    public void R13_the_time_without_a_sequencer_counts_for_keys_but_not_for_leases_that_could_not_be_renewed()
    {
        var kit = Alive(2, log: 1, committed: 1);
        Command[] commands =
        [
            Create(isKey: true), Create(isKey: false), new AdvanceLeaseClock(0, IsTakeover: true, []),
            .. Enumerable.Repeat(new AdvanceLeaseClock(1000, IsTakeover: false, []), 15),
        ];
        var last = 1 + commands.Length;
        kit.Receive(1, new Append(E(1), new Batch(E(1), U(2), [.. commands.Select(Proposal)]), U(last)));
        kit.DiskCatchesUp();
        kit.Tick();
        kit.Receive(1, new Handover(E(1)));
        kit.Succeed(2, [Member(3)], [Member(3)], View1(), contiguous: last);

        // n1 has not promised, so the election took one second.
        Assert.Empty(RunCommitting(3900));
        Assert.InRange(Assert.Single(RunCommitting(200)), long.MinValue, -1);
        Assert.Empty(RunCommitting(800));
        Assert.Equal([Id], RunCommitting(200));

        List<long> RunCommitting(int milliseconds)
        {
            var expired = new List<long>();
            for (var passed = 0; passed < milliseconds; passed += 10)
            {
                var effects = kit.Run(10, kit.Core.Contiguous.Value, 3);
                expired.AddRange(Expired([.. effects, .. kit.DiskCatchesUp()]));
                expired.AddRange(Expired(kit.AllAcknowledge(kit.Core.Contiguous.Value)));
            }

            return expired;
        }
    }

    [Fact]
    public void R13_the_clock_starts_although_a_node_has_never_been_heard_from()
    {
        var kit = Sequencer([1, 2], log: 1);
        kit.Run(120, 1, 2);
        kit.Submit(Ann, WriteRequestCodec.Create(1, 2, 0, [], command: Create(isKey: false)));
        kit.AllAcknowledge(2);
        var effects = kit.Run(10, 2, 2);
        Assert.True(Assert.Single(Entries(effects)).IsTakeover);
        Assert.Single(effects.SentTo(2).OfType<Append>());
    }

    [Fact]
    public void R13_no_client_can_advance_the_clock() => Assert.Contains(
        _kit.Submit(Ann, WriteRequestCodec.Create(1, 9, 0, [], command: new AdvanceLeaseClock(Ttl, true, []))),
        effect => effect is Effect.AnswerWrite { Answer.Status: WriteStatus.Invalid });

    private static WriteRequest Proposal(Command command) =>
        WriteRequestCodec.Create(KeyValueState.OfSequencer, 1, 0, [], command: command);

    private static IEnumerable<T> Proposed<T>(Effect[] effects) =>
        effects.OfType<Effect.Journal>().Select(j => j.Fact).OfType<EntriesAppended>()
            .SelectMany(f => f.Batch.Requests).Select(r => r.Command).OfType<T>();

    private static AdvanceLeaseClock[] Entries(Effect[] effects) => [.. Proposed<AdvanceLeaseClock>(effects)];

    private static IEnumerable<long> Expired(Effect[] effects) =>
        Proposed<EndLeases>(effects).SelectMany(end => end.Leases).Select(due => due.Lease);

    private static LeaseReply[] Replies(Effect[] effects) =>
        [.. effects.OfType<Effect.AnswerLeases>().Select(e => e.Reply)];

    private Effect[] KeepAlive(params long[] ids)
    {
        _kit.Core.Ask(_kit.Now, Ann, new LeaseRequest(1, LeaseQuestion.KeepAlive, ids));
        Effect[] effects = [.. _kit.Core.Effects];
        _kit.Core.Effects.Clear();
        return effects;
    }

    private void Submit(params Command[] commands)
    {
        _kit.Submit(Ann, [.. commands.Select(c => WriteRequestCodec.Create(1, ++_number, _number, [], command: c))]);
        Serve(30);
    }

    private Effect[] Serve(int milliseconds)
    {
        var effects = new List<Effect>();
        for (var passed = 0; passed < milliseconds; passed += 10)
            effects.AddRange([.. _kit.Wait(10), .. _kit.DiskCatchesUp()]);
        return [.. effects];
    }

    // Returns the milliseconds until the node leads again.
    private int Restart(bool fromCheckpoint)
    {
        _kit = fromCheckpoint ? _kit.StartAgain() : CoreKit.Start(1, 1, _kit.OnDisk);
        return AwaitService();
    }

    private int AwaitService()
    {
        var waited = 0;
        for (; !_kit.Core.IsSequencer; waited += 10)
        {
            Assert.InRange(waited, 0, 5000);
            Serve(10);
        }

        return waited;
    }
}
