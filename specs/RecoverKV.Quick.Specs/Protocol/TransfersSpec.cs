using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;

namespace RecoverKV.Specs.Protocol;

/// <summary>R10: a replica that lacks what no log has any more takes a peer's state; and a log forgets what a
/// checkpoint has.</summary>
public sealed class TransfersSpec
{
    private static readonly StateTotals Totals = new(5, 3, 77, 1, 96);

    /// <summary>n3 lacks 3..9, and n1 says that these are in its checkpoint of uid 7 only. It is a new incarnation,
    /// because a member that hears no heartbeats would also canvass.</summary>
    private static CoreKit Begun(int inFlight = 4)
    {
        var kit = CoreKit.Start(
            3, 3, Journal(View1(1, 2), Batch(1, 1, 2)), o => o with { FetchesInFlight = inFlight }, 1);
        kit.Receive(1, new Commit(E(1), U(9))).Exactly(To(1, new Fetch(E(1), 1, Range(3, 9))));
        // Not before the other one has said so, too.
        kit.Receive(1, new Compacted(E(1), 1, U(7))).Exactly(To(2, new Fetch(E(1), 2, Range(3, 9))));
        kit.Receive(2, new Compacted(E(1), 2, U(6))).Exactly(Asks(1, 3, null, more: inFlight - 1));
        return kit;
    }

    private static Effect Asks(int node, long id, StateCursor? after, long at = 7, int more = 3) =>
        To(node, new FetchState(E(1), id, U(at), after) { More = more, JoinsParts = true });

    private static StateCursor At(string key) => new(StateKind.Keys, System.Text.Encoding.UTF8.GetBytes(key));

    private static StateChunk Chunk(StateCursor? next) => new(new StatePart(), next, Totals);

    private static StatePage Page(long id, StateCursor? next) => new(E(1), id, Chunk(next));

    private static IEnumerable<StatePage> Pages(List<StateChunk> response) =>
        response.Select((chunk, i) => new StatePage(E(1), i == 0 ? 3 : -i, chunk) { NextId = -i - 1 });

    private static KeyRow Row(char key, int valueBytes)
    {
        var bytes = new byte[KeyBlock.MaxNumbers + 1 + valueBytes];
        return KeyRow.Of(bytes.AsMemory(0, KeyBlock.Write(bytes, [(byte)key], new byte[valueBytes], default)));
    }

    private static Effect[] Take(CoreKit kit, bool isWritten = true)
    {
        kit.Core.StateTaken(kit.Now, isWritten);
        var effects = kit.Core.Effects.Where(e => e is not Effect.Notice).ToArray();
        kit.Core.Effects.Clear();
        return effects;
    }

    [Fact]
    public void R10_the_state_comes_part_by_part_each_asked_for_while_the_one_before_is_written()
    {
        var kit = Begun(inFlight: 1);
        kit.Receive(1, Page(3, At("b"))).Exactly(
            new Effect.TakeState(U(7), true, Chunk(At("b"))), Asks(1, 4, At("b"), more: 0));
        // Neither a late copy, nor what nobody asked for.
        kit.Receive(1, Page(3, At("b"))).Nothing();
        kit.Receive(2, Page(4, At("c"))).Nothing();
        Take(kit).Nothing();
        kit.Receive(1, Page(4, At("c"))).Exactly(
            new Effect.TakeState(U(7), false, Chunk(At("c"))), Asks(1, 5, At("c"), more: 0));
        // It waits for the one before, and nothing more is asked for meanwhile.
        kit.Receive(1, Page(5, At("d"))).Nothing();
        Assert.DoesNotContain(kit.Wait(40_000), Sends<FetchState>);
        Take(kit).Exactly(new Effect.TakeState(U(7), false, Chunk(At("d"))), Asks(1, 6, At("d"), more: 0));
        Assert.Contains(
            "receiving the state at uid 7 from n1: 0 of 3 keys, 0 %, 0.0 MB", kit.Trouble, StringComparison.Ordinal);
        kit.Receive(1, Page(6, null)).Nothing();
        Take(kit).Exactly(new Effect.TakeState(U(7), false, Chunk(null)));
        var install = Assert.IsType<Effect.InstallState>(Assert.Single(Take(kit)));
        Assert.Equal(Totals, install.Totals);
        var from = install.Base;
        Assert.Equal(
            (U(7), U(7), U(7), U(9), 2L, 3L),
            (from.Applied, from.Settled, from.Compacted, from.Committed, from.Fact, from.ReplayFrom));
        // From then on it says nothing before it has started anew.
        kit.Receive(1, Append(1, 10, 10, committed: 9)).Nothing();
        kit.Wait(3000).Nothing();
    }

    [Fact]
    [ScriptOf(InjectedBugs.PartsInAnyOrder)]
    public void R10_parts_in_flight_are_written_in_order_and_not_mixed_with_another_response()
    {
        var kit = Begun();
        StatePage[] pages =
        [
            Page(-2, At("c")), Page(3, At("a")) with { NextId = -1 }, Page(3, At("x")) with { NextId = -7 },
            Page(-7, At("y")), Page(-1, At("b")) with { NextId = -2 },
        ];
        Effect[] effects = [.. pages.SelectMany(page => kit.Receive(1, page)), .. pages.SelectMany(_ => Take(kit))];

        var written = effects.OfType<Effect.TakeState>().Select(take => (char)take.Chunk.Next!.Key.Span[0]);
        Script.Forbid("a garbled copy", string.Concat(written) != "abc");
    }

    [Theory]
    [InlineData(200_000, 1, "aceg")]
    [InlineData(30_000, 2, "bg")]
    public void R10_rows_travel_in_small_messages_and_those_that_wait_for_the_disk_are_written_together(
        int valueBytes, int rowsInMessage, string lastKeys)
    {
        var kit = Begun();
        var rows = "abcdefg".Select(key => Row(key, valueBytes)).ToList();
        var sent = new StateChunk(new StatePart { Rows = rows }, At("g"), Totals).Split().ToList();
        Assert.Equal(rows.Chunk(rowsInMessage), sent.Select(chunk => chunk.Part.Rows.ToArray()));

        Effect[] effects =
            [.. Pages(sent).SelectMany(page => kit.Receive(1, page)), .. sent.SelectMany(_ => Take(kit))];

        var written = effects.OfType<Effect.TakeState>().Select(take => take.Chunk).ToList();
        Assert.Equal(rows, written.SelectMany(chunk => chunk.Part.Rows));
        Assert.Equal(lastKeys, string.Concat(written.Select(chunk => (char)chunk.Next!.Key.Span[0])));
    }

    [Fact]
    public void R10_many_small_messages_may_overtake_the_first()
    {
        var kit = Begun();
        var rows = Enumerable.Range('0', 40).Select(key => Row((char)key, 50_000)).ToList();
        var sent = new StateChunk(new StatePart { Rows = rows }, At("W"), Totals).Split().ToList();

        Effect[] effects =
            [.. Pages(sent).Reverse().SelectMany(page => kit.Receive(1, page)), .. sent.SelectMany(_ => Take(kit))];

        Assert.Equal(rows, effects.OfType<Effect.TakeState>().SelectMany(take => take.Chunk.Part.Rows));
    }

    [Fact]
    public void R10_a_lost_part_is_asked_for_and_few_parts_wait_for_the_disk()
    {
        var kit = Begun(inFlight: 2);
        kit.Receive(1, Page(3, At("a")) with { NextId = -1, IsUrgent = true })
            .Exactly(new Effect.TakeState(U(7), true, Chunk(At("a")), IsUrgent: true));
        kit.Wait(1010).Exactly(Asks(1, -1, At("a"), more: 0));
        kit.Receive(1, Page(-1, At("b"))).Exactly(Asks(1, 4, At("b"), more: 1));
        kit.Receive(1, Page(4, At("c"))).Nothing();
        Take(kit).Exactly(new Effect.TakeState(U(7), false, Chunk(At("b"))), Asks(1, 5, At("c"), more: 1));
    }

    [Fact]
    public void R10_a_transfer_has_ended_for_an_earlier_sender_and_after_a_failure()
    {
        var (kit, query, ended) = (Begun(), new StatePage(E(1), 0, null), new FetchState(E(1), 0, Uid.Zero, null));
        kit.Receive(1, query).Exactly(To(1, ended with { At = U(2), Taken = 0 }));
        kit.Receive(2, query).Exactly(To(2, ended));
        kit.Receive(1, Page(3, At("a")));
        Take(kit, isWritten: false);
        kit.Receive(1, query).Exactly(To(1, ended));
    }

    [Fact]
    [ScriptOf(InjectedBugs.PauseIgnored)]
    public void R10_a_receiver_reports_its_progress_and_pauses_while_its_sender_asks_for_that()
    {
        var (kit, query) = (Begun(), new StatePage(E(1), 0, null) { WantsReport = true });
        var part = new StatePart { Keys = { new KeyRecord(new byte[2], new byte[98], default) } };
        kit.Receive(1, new StatePage(E(1), 3, new StateChunk(part, At("a"), Totals)));
        kit.Receive(1, query).Exactly(To(1, new FetchState(E(1), 0, U(2), null) { Taken = 100 }));
        Take(kit);
        kit.Receive(1, new StatePage(E(1), 4, null));

        NodeId[] SendersWithin(int seconds, bool pauses) => [.. Enumerable.Range(0, 10 * seconds).SelectMany(_ =>
        {
            var open = new Queue<Effect>([.. kit.Receive(1, query with { Pauses = pauses }), .. kit.Wait(100)]);
            List<NodeId> senders = [];
            while (open.TryDequeue(out var effect))
            {
                if (effect is Effect.Send { Message: FetchState { Id: not 0 } } state) senders.Add(state.To);
                if (effect is not Effect.Send { Message: Fetch fetch } send) continue;
                var reply = new Compacted(E(1), fetch.Id, U(send.To == Node(1) ? 9 : 8));
                Array.ForEach(kit.Receive(send.To == Node(1) ? 1 : 2, reply), open.Enqueue);
            }

            return senders;
        })];

        Script.Forbid("a transfer that must fail again", SendersWithin(60, pauses: true).Length > 0);
        Assert.Equal("its link is too slow for the writes; n1 tries again later", kit.Trouble);
        Assert.Equal(Node(2), SendersWithin(4, pauses: false)[0]);
    }

    [Fact]
    public void R10_an_installed_state_still_needs_its_sender_and_another_transfer_is_a_warning()
    {
        var kit = CoreKit.Start(3, 3, Journal(View1(1, 2), Batch(1, 1, 2)), before: core => core.StateInstalled());
        var report = To(1, new FetchState(E(1), 0, U(2), null) { Taken = 0 });
        kit.Receive(1, new StatePage(E(1), 0, null)).Exactly(report);
        kit.Receive(1, Beat(1, kit.Now, 9));
        kit.Receive(1, new StatePage(E(1), 0, null)).Exactly(report);
        kit.Receive(1, new Compacted(E(1), 1, U(7)));

        var warning = Assert.Single(kit.Receive(2, new Compacted(E(1), 2, U(7))).OfType<Effect.Warning>());
        Assert.Contains("from nothing, because no peer has the entries after", warning.Text);
    }

    [Fact]
    public void R6_fetches_of_large_entries_stay_close_together()
    {
        var kit = CoreKit.Start(3, 3, Journal(View1(1, 2), Batch(1, 1, 2)), o => o with { FetchBytes = 1 });
        kit.Receive(1, new Commit(E(1), U(9000)));
        kit.Receive(1, new Entries(E(1), 1, [Batch(1, 3, 3)]));
        Assert.Equal(Range(12, 19), kit.Wait(30).SentTo(1).OfType<Fetch>().Single().Range);
    }

    [Theory]
    [InlineData(4000, 2, true)]
    [InlineData(1500, 2, false)]
    [InlineData(4000, 1, false)]
    public void R10_an_election_does_not_wait_for_a_silent_sender_other_than_its_donor(
        int silence, int donor, bool asksDonor)
    {
        var kit = Begun();
        kit.Receive(1, Page(3, At("b")));
        Take(kit);
        kit.Wait(silence);
        kit.Receive(2, new RequestPromise(E(2), Epoch.Zero));
        kit.DiskCatchesUp();

        var effects = kit.Receive(2, new Synchronize(E(2), View1(1, 2), U(9), Node(donor)));

        Assert.Equal(asksDonor, effects.SentTo(donor).OfType<Fetch>().Any());
    }

    [Fact]
    public void R10_an_election_does_not_wait_out_the_pause_after_a_failed_copy()
    {
        var kit = Begun();
        kit.Receive(1, Page(3, At("b")));
        Take(kit, isWritten: false);
        kit.PromiseTo(2, epoch: 2);
        Assert.Contains("could not be written", kit.Trouble);

        var fetch = kit.Receive(2, new Synchronize(E(2), View1(1, 2), U(9), Node(2))).SentTo(2).OfType<Fetch>().First();
        kit.Receive(2, new Compacted(E(2), fetch.Id, U(7))).Nothing();

        Assert.Contains(kit.Wait(1000), Sends<FetchState>);
    }

    [Fact]
    public void R10_nothing_is_fetched_from_logs_meanwhile_and_the_tail_is_taken()
    {
        var kit = Begun();
        kit.Receive(1, Append(1, 8, 9, committed: 9)).Exactly(Journals(Batch(1, 8, 9), committed: 9));
        kit.DiskCatchesUp();
        kit.Receive(1, Page(3, null));
        var install = Take(kit).OfType<Effect.InstallState>().Single();
        // What the log has beyond the state is replayed after it.
        Assert.Equal((3L, 3L), (install.Base.ReplayFrom, install.Base.Fact));
    }

    [Fact]
    public void R10_a_state_is_of_no_use_when_what_was_lacking_has_come_otherwise()
    {
        var kit = Begun();
        kit.Receive(1, Append(1, 3, 9, committed: 9)).Exactly(Journals(Batch(1, 3, 9), committed: 9));
        kit.Receive(1, Page(3, null));
        Assert.DoesNotContain(Take(kit), e => e is Effect.InstallState);
        kit.DiskCatchesUp();
        Assert.Equal(U(9), kit.Core.Applied);
    }

    [Fact]
    public void R10_that_logs_lacked_what_has_come_since_says_nothing_of_what_is_lacking_now()
    {
        var kit = Zombie([Batch(1, 1, 2)]);
        kit.Receive(1, new Commit(E(1), U(9))).Exactly(To(1, new Fetch(E(1), 1, Range(3, 9))));
        kit.Receive(1, new Compacted(E(1), 1, U(7))).Exactly(To(2, new Fetch(E(1), 2, Range(3, 9))));
        kit.Receive(1, Append(1, 3, 8, committed: 9));
        Assert.DoesNotContain(kit.Receive(2, new Compacted(E(1), 2, U(7))), Sends<FetchState>);
        Assert.Contains(kit.Wait(3000), Sends<Fetch>);
    }

    [Fact]
    public void R10_it_counts_only_when_the_journal_has_all_facts_that_it_has_seen()
    {
        var kit = Begun();
        kit.Receive(1, Append(1, 8, 9, committed: 9)).Exactly(Journals(Batch(1, 8, 9), committed: 9));
        kit.Receive(1, Page(3, null));
        Assert.Empty(Take(kit));
        Assert.Contains(kit.DiskCatchesUp(), e => e is Effect.InstallState);
    }

    [Fact]
    public void R10_only_what_the_view_told_to_be_committed_is_taken()
    {
        var kit = Zombie([Batch(1, 1, 2)]);
        kit.Receive(1, new Commit(E(1), U(9))).Exactly(To(1, new Fetch(E(1), 1, Range(3, 9))));
        kit.Receive(1, new Compacted(E(1), 1, U(10))).Exactly(To(2, new Fetch(E(1), 2, Range(3, 9))));
        // Nor what is older than what this replica has; and who was not asked says nothing.
        kit.Receive(2, new Compacted(E(1), 9, U(7))).Nothing();
        kit.Receive(2, new Compacted(E(1), 2, U(2))).Nothing();
        kit.Wait(1000).Nothing();
        // The view tells more.
        kit.Receive(1, new Commit(E(1), U(10))).Exactly(Asks(1, 3, null, at: 10));
    }

    [Fact]
    public void R10_an_answer_may_take_longer_than_expected_and_a_peer_that_is_gone_is_replaced()
    {
        var kit = Begun();
        kit.Wait(1000).Nothing();
        kit.Wait(10).Exactly(Asks(1, 3, null, more: 0));
        kit.Wait(2000).Nothing();
        kit.Wait(10).Exactly(Asks(1, 3, null, more: 0));
        kit.Receive(1, Page(3, At("a"))).Exactly(
            new Effect.TakeState(U(7), true, Chunk(At("a"))), Asks(1, 4, At("a")));
        Take(kit).Nothing();

        var more = kit.WaitFor(Sends<Fetch>, atMost: 40_000).OfType<Effect.Send>().Single(e => e.Message is Fetch);
        Assert.Equal(Node(2), more.To);
        // Nobody else has it: from another one whose checkpoint is of the same uid it goes on.
        kit.Receive(2, new Compacted(E(1), ((Fetch)more.Message).Id, U(7))).Exactly(Asks(2, 6, At("a")));
        // Its checkpoint is a newer one now.
        var next = kit.Receive(2, new StatePage(E(1), 6, null)).OfType<Effect.Send>()
            .SingleOrDefault(e => e.Message is Fetch)
            ?? kit.WaitFor(Sends<Fetch>).OfType<Effect.Send>().Single(e => e.Message is Fetch);
        Assert.IsType<Fetch>(next.Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void R10_who_has_the_entries_may_be_late_before_a_whole_state_is_taken_instead(bool isBehindState)
    {
        var kit = Zombie([Batch(1, 1, 2)]);
        if (isBehindState)
        {
            kit.Receive(1, new Commit(E(1), U(2)));
            kit = kit.StartAgain();
        }

        kit.Receive(1, new Commit(E(1), U(900))).Exactly(To(1, new Fetch(E(1), 1, Range(3, 900))));
        if (!isBehindState) kit.Receive(1, new Entries(E(1), 1, [Batch(1, 3, 7)]));
        // n1 has them, n2 has forgotten them, and from now on n1 is silent.
        var begun = kit.Now;
        for (var asked = 0; ; asked++)
        {
            var effects = kit.WaitFor(e => Sends<Fetch>(e) || Sends<FetchState>(e));
            if (effects.FirstOrDefault(Sends<FetchState>) is Effect.Send { To: var giver })
            {
                Assert.Equal(Node(2), giver);
                break;
            }

            foreach (var fetch in effects.OfType<Effect.Send>().Where(e => e.Message is Fetch && e.To == Node(2)))
                kit.Receive(2, new Compacted(E(1), ((Fetch)fetch.Message).Id, U(800)));
            Assert.InRange(asked, 0, 60);
        }

        Assert.InRange(kit.Now - begun, Ms(10_000), Ms(15_000));
    }

    [Theory]
    [InlineData(800, true)]
    [InlineData(19, false)]
    public void R10_a_new_replica_copies_a_checkpoint_that_covers_most_of_the_log_although_a_peer_has_the_entries(
        long checkpoint, bool copies)
    {
        var kit = CoreKit.Start(3, 3, Journal(View1(1, 2)), o => o, 1);
        kit.Receive(1, new Commit(E(1), U(900))).Exactly(To(1, new Fetch(E(1), 1, Range(1, 900))));
        var fetch = kit.Receive(1, new Entries(E(1), 1, [Batch(1, 1, 5)])).SentTo(2).OfType<Fetch>().Single();

        var effects = kit.Receive(2, new Compacted(E(1), fetch.Id, U(checkpoint)));

        Assert.Equal(copies, effects.SentTo(2).OfType<FetchState>().Any());
        Assert.Equal(!copies, effects.SentTo(1).OfType<Fetch>().Any());
    }

    [Fact]
    public void R10_a_new_replica_hears_all_peers_and_fetches_the_entries_if_the_copy_fails()
    {
        var kit = CoreKit.Start(3, 3, Journal(View1(1, 2)), o => o, 1);
        kit.Receive(1, new Commit(E(1), U(900)));
        kit.Receive(1, new Compacted(E(1), 1, U(800))).Exactly(To(2, new Fetch(E(1), 2, Range(1, 900))));
        var copy = kit.Receive(2, new Entries(E(1), 2, [Batch(1, 1, 5)])).SentTo(1).OfType<FetchState>().Single();
        kit.Receive(1, Page(copy.Id, At("a")));
        Take(kit, isWritten: false);

        var effects = kit.WaitFor(e => Sends<Fetch>(e) || Sends<FetchState>(e));

        Assert.Equal(U(6), effects.SentTo(2).OfType<Fetch>().Single().Range.First);
    }

    [Fact]
    public void R10_a_new_replica_returns_to_the_entries_if_the_link_of_its_sender_is_slow()
    {
        var kit = CoreKit.Start(3, 3, Journal(View1(1, 2)), o => o, 1);
        kit.Receive(1, new Commit(E(1), U(900)));
        kit.Receive(1, new Compacted(E(1), 1, U(800)));
        var copy = kit.Receive(2, new Entries(E(1), 2, [Batch(1, 1, 5)])).SentTo(1).OfType<FetchState>().Single();
        kit.Receive(1, Page(copy.Id, At("a")));
        Take(kit);
        var begun = kit.Now;

        kit.WaitFor(Sends<Fetch>, atMost: 12_000);

        Assert.InRange(kit.Now - begun, Ms(10_000), Ms(11_000));
    }

    [Fact]
    public void R10_what_could_not_be_written_is_tried_again_after_a_while_from_the_begin()
    {
        var kit = Begun();
        kit.Receive(1, Page(3, At("b")));
        Take(kit).Nothing();
        kit.Receive(1, Page(4, At("c")));
        kit.Receive(1, Page(5, At("d"))).Exactly(Asks(1, 6, At("d")));
        Assert.Empty(Take(kit, isWritten: false));
        Assert.Contains("could not be written to disk", kit.Trouble, StringComparison.Ordinal);
        // Meanwhile somebody may have the entries again.
        var begun = kit.Now;
        for (var asked = 0; ; asked++)
        {
            var effects = kit.WaitFor(e => Sends<Fetch>(e) || Sends<FetchState>(e));
            if (effects.FirstOrDefault(Sends<FetchState>) is Effect.Send { Message: FetchState state })
            {
                Assert.Null(state.After);
                break;
            }

            foreach (var fetch in effects.OfType<Effect.Send>().Where(e => e.Message is Fetch))
                kit.Receive(fetch.To == Node(1) ? 1 : 2, new Compacted(E(1), ((Fetch)fetch.Message).Id, U(7)));
            if (kit.Now - begun < Ms(30_000)) Assert.InRange(asked, 0, 60);
            else Assert.InRange(asked, 1, 200);
        }
    }

    [Fact]
    public void R10_what_an_earlier_run_has_taken_is_not_taken_again()
    {
        var kit = CoreKit.Start(
            3, 3, Journal(View1(1, 2), Batch(1, 1, 2)),
            before: core => core.ResumeTransfer(new TakenState(U(7), At("b"), 2, 9)));
        kit.Receive(1, new Commit(E(1), U(9))).Exactly(To(1, new Fetch(E(1), 1, Range(3, 9))));
        kit.Receive(1, new Compacted(E(1), 1, U(8))).Exactly(To(2, new Fetch(E(1), 2, Range(3, 9))));
        kit.Receive(2, new Compacted(E(1), 2, U(7))).Exactly(Asks(2, 3, At("b")));
    }

    [Fact]
    public void R10_within_history_nobody_goes_on_for_another_one()
    {
        var within = new TakenState(U(7), new StateCursor(StateKind.History, default, 50), 2, 9);
        var kit = CoreKit.Start(
            3, 3, Journal(View1(1, 2), Batch(1, 1, 2)), before: core => core.ResumeTransfer(within));
        kit.Receive(1, new Commit(E(1), U(9))).Exactly(To(1, new Fetch(E(1), 1, Range(3, 9))));
        kit.Receive(1, new Compacted(E(1), 1, U(8))).Exactly(To(2, new Fetch(E(1), 2, Range(3, 9))));
        kit.Receive(2, new Compacted(E(1), 2, U(7))).Exactly(
            new Effect.Warning(
                LogEvents.StateTransferRestarted,
                $"{Member(3)} restarts its state transfer from nothing, because no peer can continue its copy of the "
                + "state at uid 7"),
            Asks(2, 3, null));
    }

    [Fact]
    public void R10_what_is_not_needed_any_more_goes()
    {
        var kit = CoreKit.Start(
            3, 3, Journal(View1(1, 2), Batch(1, 1, 2)),
            before: core => core.ResumeTransfer(new TakenState(U(7), At("b"), 2, 9)));
        kit.Receive(1, new Commit(E(1), U(9))).Exactly(To(1, new Fetch(E(1), 1, Range(3, 9))));
        kit.Receive(1, new Entries(E(1), 1, [Batch(1, 3, 9)]));
        kit.DiskCatchesUp();
        kit.Wait(10).Exactly(new Effect.DropState());
        kit.Wait(1000).Nothing();
    }

    [Fact]
    public void R2_what_a_candidate_that_lost_has_told_is_not_held_against_later_views()
    {
        var kit = Zombie([Batch(1, 1, 2)]).PromiseTo(2, epoch: 4);
        // n2 knows of two more views, and that 3..4 were committed in the first of them.
        kit.Receive(2, new Synchronize(E(4), View(3, 2, 3, [1, 2], (1, 1), (2, 3), (3, 5)), U(6), Node(2)));
        var view = View(5, 1, 3, [1, 2], (1, 1), (2, 3), (3, 5), (5, 7));
        Assert.Contains(kit.Receive(1, new InstallView(view)), e => e is Effect.Journal { Fact: ViewAccepted });
        Assert.Equal(E(5), kit.Core.View.Epoch);
    }

    [Fact]
    public void R10_a_log_that_forgot_entries_says_so_and_gives_the_state_of_its_checkpoint_only()
    {
        Batch[] log = [.. Enumerable.Range(0, 300).Select(i => Batch(1, 10 * i + 1, 10 * i + 10))];
        var kit = CoreKit.Start(
            2, 3, Journal(View1(1, 2), log), o => o with { LogBytesInMemory = 0, LogBytesKept = 1, PieceBytes = 1 });
        kit.Receive(1, Beat(1, kit.Now, 3000));
        var checkpoint = kit.Core.Checkpoints.Begin()!;
        while (checkpoint.State.Next(1000, 1_000_000) is not null) { }
        kit.Core.Checkpoints.Saved(checkpoint);
        var forget = Assert.IsType<Effect.Forget>(Assert.Single(kit.Core.Effects, e => e is not Effect.Notice));
        kit.Core.Effects.Clear();
        Assert.True(forget.To > Uid.Zero && forget.Before > 1, $"{forget}");
        kit.Receive(3, new Fetch(E(1), 5, Range(1, 9))).Exactly(To(3, new Compacted(E(1), 5, U(3000))));
        kit.Receive(3, new FetchState(E(1), 6, U(2999), null)).Exactly(To(3, new StatePage(E(1), 6, null)));
        kit.Receive(3, new FetchState(E(1), 7, U(3000), null)).Exactly(
            new Effect.ServeState(Node(3), new FetchState(E(1), 7, U(3000), null)));
        var receivers = kit.Core.RepairSource.Receivers;
        Uid? KeptAfter(int milliseconds)
        {
            kit.Later(milliseconds);
            kit.Tick();
            return receivers.KeptAfter;
        }

        receivers.Sent(Node(3), 1, isLastPart: true);
        Assert.Equal(U(3000), KeptAfter(299_000));
        // As long as it asks for entries that are only in the journal, they must stay there.
        kit.Receive(3, new Fetch(E(1), 8, new UidRange(forget.To + 1, U(3000))));
        Assert.Equal(U(3000), KeptAfter(299_000));
        // A peer that has caught up, and only lacks a recent entry, does not extend the time.
        kit.Receive(3, new Fetch(E(1), 9, Range(3001, 3001)));
        receivers.Sent(Node(3), 1);
        Assert.Equal(U(3000), KeptAfter(0));
        Assert.Null(KeptAfter(2000));
        // Once it is in-sync it needs them no more.
        kit.Receive(3, new FetchState(E(1), 7, U(3000), null));
        Assert.Equal(U(3000), KeptAfter(0));
        kit.Receive(1, new InstallView(View(2, 1, 3, [1, 3], (1, 1), (2, 3001))));
        Assert.Null(KeptAfter(0));
        // What is behind is in the journal as before.
        Assert.IsType<Effect.ServeFromJournal>(
            Assert.Single(kit.Receive(3, new Fetch(E(1), 8, new UidRange(forget.To.Next, forget.To.Next)))));
    }
}
