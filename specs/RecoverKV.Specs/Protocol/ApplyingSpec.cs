using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.Protocol.Roles;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Protocol;

/// <summary>R4: a deletion of many keys is applied in bounded steps, and is still one atomic revision.</summary>
public sealed class ApplyingSpec
{
    private const int Keys = 20_000;
    private const int Step = 512;
    private const long Lease = 7;

    private readonly CoreKit _kit = Alive(2, log: 1, committed: 1);
    private long _uid = 1;

    public ApplyingSpec()
    {
        Commit(new GrantLease(Lease, 60_000));
        Commit(Then(APut("config"), APut("other")));
        // Not in key order, so that a lease has to sort them.
        foreach (var some in Enumerable.Range(0, Keys).Select(i => i * 7919 % Keys).Chunk(100))
            Commit(Then([.. some.Select(i => APut(Bulk(i), lease: Lease))]));
    }

    public static TheoryData<string> Deletions => ["prefix", "nested", "revoke", "expiry"];

    private static string Bulk(int i) => $"bulk/{i:D6}";

    private static Command Deletion(string how) => how switch
    {
        "prefix" => Then(ADelete(KeyRange.Prefix("bulk/"))),
        "nested" => Then(new TransactionOperation.Nested(Then(ADelete(KeyRange.Prefix("bulk/"))))),
        "revoke" => new RevokeLease(Lease),
        _ => new EndLeases([(Lease, 2)]),
    };

    [Theory]
    [MemberData(nameof(Deletions))]
    public void R4_no_step_deletes_more_than_its_budget_and_heartbeats_are_answered_between_steps(string how)
    {
        var (state, revision) = (_kit.Core.State, _kit.Core.State.Revision);
        var (left, steps) = (state.Keys.Keys.Count, 1);
        for (var effects = Commit(Deletion(how)); HasMore(effects); effects = _kit.ApplyMore(), steps++)
        {
            Assert.InRange(left - state.Keys.Keys.Count, 0, Step);
            left = state.Keys.Keys.Count;
            _kit.Later(200);
            var beat = Beat(1, _kit.Now, _uid) with { Round = steps + 1 };
            Assert.IsType<HeartbeatAck>(Assert.Single(_kit.Receive(1, beat).SentTo(1), m => m != Renewal(_kit)));
            Assert.Equal((NodeMode.Alive, revision, Keys + 2), (_kit.Mode, state.Revision, _kit.Core.KeyCount));
        }

        Assert.InRange(left - state.Keys.Keys.Count, 0, Step);
        Assert.InRange(steps, Keys / Step, 2 * Keys / Step + 2);
        Assert.Equal((revision + 1, 2, _uid), (state.Revision, _kit.Core.KeyCount, _kit.Core.Applied.Value));
    }

    [Fact]
    public void R4_many_deletions_that_are_committed_together_share_the_budget()
    {
        Command[] deletions =
            [.. Enumerable.Range(0, Keys / 100).Select(i => Then(ADelete(KeyRange.Prefix($"bulk/{i:D4}"))))];
        var effects = Commit(deletions);
        Assert.Equal(Keys + 2 - Step, _kit.Core.State.Keys.Keys.Count);
        Finish(effects);
        Assert.Equal(2, _kit.Core.KeyCount);
    }

    [Theory]
    [MemberData(nameof(Deletions))]
    public void R5_between_steps_other_keys_are_read_at_once_and_nobody_sees_a_part_of_the_deletion(string how)
    {
        var digest = _kit.Core.Digest;
        Commit(Deletion(how));
        while (_kit.Core.State.Keys.Keys.Count == Keys + 2) _kit.ApplyMore();

        Assert.NotNull(ValueOf(_kit.Read(Ann, "config")));
        Assert.NotNull(ValueOf(_kit.Read(Ann, Bulk(0), consistency: ReadConsistency.Stale)));
        Assert.Equal(digest, _kit.Core.Digest);
        Assert.Null(_kit.Core.Checkpoints.Begin());
        // Another replica may have completed it, and its client may have been answered.
        _kit.Read(Ann, Bulk(Keys - 1)).Nothing();
        Assert.Null(ValueOf(Finish([new Effect.ApplyMore()])));
    }

    [Theory]
    [MemberData(nameof(Deletions))]
    public void R10_a_replay_without_steps_gives_the_same_state(string how)
    {
        Finish(Commit(Deletion(how)));
        Commit(Then(APut("later")));

        var replayed = CoreKit.Start(2, 3, _kit.OnDisk);
        replayed.Receive(1, new Commit(E(1), U(_uid)));

        Assert.Equal(_kit.Core.State.Totals, replayed.Core.State.Totals);
    }

    [Theory]
    [MemberData(nameof(Deletions))]
    public void R14_watches_of_other_keys_outlive_the_compaction_of_a_large_deletion(string how)
    {
        KeyRange[] others = [KeyRange.Only("config"), KeyRange.Prefix("c"), KeyRange.Between("bulk0", "d")];
        KeyRange[] deleted = [KeyRange.Only(Bulk(5)), KeyRange.Prefix("b"), KeyRange.Between(Bulk(19_000), "bulk0")];
        foreach (var (id, range) in others.Concat(deleted).Index()) _kit.Watch(Ann, new WatchRequest(id + 1, range));

        var paused = Commit(Deletion(how));
        while (_kit.Core.State.Keys.Keys.Count == Keys + 2) paused = _kit.ApplyMore();
        _kit.Watch(Ann, new WatchRequest(7, others[0], _kit.Core.State.Revision + 1));
        Finish(paused);
        Effect[] effects =
        [
            .. Commit(Then(APut("config", "after"))), .. Commit(new Compact(_kit.Core.State.Revision)),
            .. _kit.Wait(10),
        ];

        Assert.Equal(
            ["1 config", "2 config", "3 config", "4 Compacted", "5 Compacted", "6 Compacted", "7 config"],
            Told(effects).Select(a => $"{a.Id} {(a.Changes is [var c] ? c.Item.Key : a.Status)}").Order());
    }

    [Theory]
    [MemberData(nameof(Deletions))]
    public void R14_a_watch_of_the_deleted_keys_gets_every_event_in_one_revision(string how)
    {
        var revision = _kit.Core.State.Revision + 1;
        _kit.Watch(Ann, new WatchRequest(1, KeyRange.Prefix("bulk/")));
        Effect[] effects = [.. Commit(Deletion(how)), .. _kit.Wait(20)];
        // This one begins between two steps.
        effects = [.. effects, .. _kit.Watch(Ann, new WatchRequest(2, KeyRange.Prefix("bulk/"), revision))];
        effects = [.. effects, .. Finish(effects), .. _kit.Wait(100)];

        foreach (var id in new[] { 1, 2 })
            Assert.Equal(
                Enumerable.Range(0, Keys).Select(i => (Bulk(i), revision)),
                Told(effects).Where(a => a.Id == id).SelectMany(a => a.Changes)
                    .Select(c => (c.Item.Key.ToString(), c.Item.ModRevision)));
    }

    private static IEnumerable<WatchAnswer> Told(Effect[] effects) =>
        effects.OfType<Effect.AnswerWatch>().Select(e => e.Answer)
            .Where(a => a.Changes.Count > 0 || a.Status != WatchStatus.Done);

    private static RecoverKV.Client.Contracts.Version? ValueOf(Effect[] effects) =>
        Assert.Single(Assert.Single(effects.OfType<Effect.AnswerRead>()).Answer.Versions);

    private static bool HasMore(Effect[] effects) => effects.Any(e => e is Effect.ApplyMore);

    private Effect[] Finish(Effect[] effects)
    {
        var all = new List<Effect>();
        while (HasMore(effects)) all.AddRange(effects = _kit.ApplyMore());
        return [.. all];
    }

    private Effect[] Commit(params Command[] commands)
    {
        WriteRequest[] requests =
            [.. commands.Select((command, i) => WriteRequestCodec.Create(1, _uid + 1 + i, 0, [], command: command))];
        _kit.Receive(1, new Append(E(1), new Batch(E(1), U(_uid + 1), requests), U(_uid)));
        _kit.DiskCatchesUp();
        return _kit.Receive(1, new Commit(E(1), U(_uid += commands.Length)));
    }
}
