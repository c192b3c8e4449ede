using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Storage;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.State;

/// <summary>R9: a replica that is short of memory frees stored results by itself, and still executes and evicts what
/// the others do.</summary>
public sealed class StoredResultsSpec : CheckpointFileFixture
{
    private const long Limit = 512 * 1024;
    private static readonly string Large = new('v', 4000);

    private static WriteAnswer Apply(KeyValueState state, WriteRequest request) =>
        state.Apply(state.Applied.Next, request);

    private static KeyValueState Limited() => new() { Sessions = { MemoryLimit = Limit } };

    // A client overwrites one key, and vanishes. Returns its last request.
    private WriteRequest Job(int writes, string value)
    {
        var session = Apply(State, WriteRequestCodec.Create(0, 1, 0, [])).Uid;
        for (var number = 1; number <= writes; number++) Apply(State, Ask(session, number, Put("k", value)));
        return Ask(session, writes, Put("k", value));
    }

    [Fact]
    public void Previous_versions_give_way_before_the_outcome_does()
    {
        var oldest = Job(120, Large);
        State.Sessions.MemoryLimit = Limit;
        Job(120, Large);
        var newest = Job(120, Large);

        Assert.InRange(State.Sessions.HeldBytes, Limit - 8000, Limit);
        var retry = Apply(State, oldest);
        Assert.Equal((WriteStatus.Done, 122L, true), (retry.Status, retry.Uid, retry.PreviousOmitted));
        Assert.Empty(retry.Previous);
        Assert.Equal(Large, Apply(State, newest).Previous[0]!.Text);
    }

    [Fact]
    public void That_a_key_was_absent_is_never_omitted()
    {
        var absent = Ask(1, 1, new WriteOperation(OperationKind.Delete, "none", default));
        Apply(State, absent);
        State.Sessions.MemoryLimit = Limit;
        Job(500, Large);

        Assert.Null(Assert.Single(Apply(State, absent).Previous));
    }

    [Fact]
    public void The_retry_of_a_forgotten_write_is_refused_and_not_executed()
    {
        State.Sessions.MemoryLimit = Limit;
        var oldest = Job(4000, "small");
        for (var i = 0; i < 10; i++) Job(4000, "small");
        var revision = State.Revision;

        Assert.InRange(State.Sessions.HeldBytes, Limit / 2, Limit);
        Assert.Equal((WriteStatus.Expired, revision), (Apply(State, oldest).Status, State.Revision));
    }

    [Fact]
    public void A_lower_limit_holds_at_once_and_leaves_the_latest_results()
    {
        var idle = Job(4000, "small");
        var active = Job(4000, "small");
        State.Sessions.MemoryLimit = 0;

        Assert.InRange(State.Sessions.HeldBytes, 0, SessionLimits.Standard.MinHeldBytes * 5 / 4);
        Assert.Equal(WriteStatus.Expired, State.Sessions.Find(idle)!.Status);
        Assert.Equal(WriteStatus.Done, State.Sessions.Find(Ask(active.Session, 3000, Put("k", "small")))!.Status);
    }

    [Fact]
    public void A_release_leaves_no_result_and_no_late_copy_is_executed()
    {
        var last = Job(120, Large);
        var release = WriteRequestCodec.Create(last.Session, 122, lowWater: 123, []);
        var revision = State.Revision;

        Assert.Null(State.Check(release));
        Apply(State, release);
        Apply(State, last);
        Apply(State, Ask(last.Session, 121, Put("k", "late")));
        Assert.Equal((0L, revision), (State.Sessions.Bytes, State.Revision));
        Assert.InRange(State.Sessions.HeldBytes, 0, 1000);
    }

    [Theory]
    [InlineData(4000, 300)]
    [InlineData(5, 4000)]
    public void A_checkpoint_with_more_results_loads_within_the_limit(int valueBytes, int writes)
    {
        // The session that was opened first has the newest result.
        for (var i = 0; i < 8; i++) Job(writes, Large[..valueBytes]);
        var newest = Ask(1, 1, Put("k", "last"));
        Apply(State, newest);
        Save();
        var (loaded, received) = (Limited(), Limited());
        using var file = CheckpointFile.Open(Store);
        file.Load(loaded);
        var loader = new StateLoader(received);
        foreach (var chunk in file.Chunks(null, 100_000, inRows: false))
        {
            loader.Add(chunk);
            Assert.InRange(received.Sessions.HeldBytes, 0, Limit);
            if (chunk.Next is null) loader.Finish(file.Head.Base.Applied, chunk.Totals);
        }

        Assert.InRange(State.Sessions.HeldBytes, 8 * Limit, long.MaxValue);
        Assert.All([loaded, received], state =>
        {
            Assert.InRange(state.Sessions.HeldBytes, 0, Limit);
            Assert.Equal(State.Sessions.Bytes, state.Sessions.Bytes);
            Assert.Equal(State.Sessions.All.Select(s => s.Id), state.Sessions.All.Select(s => s.Id));
            Assert.Equal(Large[..valueBytes], state.Sessions.Find(newest)!.Previous[0]!.Text);
        });
    }

    /// <summary>Earlier releases count the size of each stored response, and send it to a retry as it is.</summary>
    [Fact]
    public void In_a_checkpoint_what_gave_way_is_a_refusal_of_the_same_size()
    {
        Job(4000, Large);
        var before = State.Sessions.All.Last().Record.Answers;
        State.Sessions.MemoryLimit = 0;
        Save();

        using var file = CheckpointFile.Open(Store);
        var saved = file.Sessions().Last().Answers;
        Assert.Equal(
            before.Select(a => (a.Number, SessionTable.Size(a))), saved.Select(a => (a.Number, SessionTable.Size(a))));
        var kept = saved.Where(a => a.Status != WriteStatus.Expired).ToList();
        Assert.InRange(kept.Count, 1, 100);
        Assert.All(kept, answer => Assert.Equal(Large, answer.Previous[0]!.Text));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 3000)]
    [InlineData(3, 10_000)]
    public void Replicas_with_different_memory_execute_and_evict_alike(int seed, long limit)
    {
        var random = new Random(seed);
        var limits = new SessionLimits { Sessions = 6, AnswersPerSession = 60, Bytes = 30_000, MinHeldBytes = 0 };
        KeyValueState Short() => new(limits) { Sessions = { MemoryLimit = limit } };
        var (ample, scarce) = (new KeyValueState(limits), Short());
        var (sessions, refused) = (new List<long>(), 0);
        for (var step = 1; step <= 20_000; step++)
        {
            var request = sessions.Count == 0 || random.Next(200) == 0 ? WriteRequestCodec.Create(0, 1, 0, []) : Draw();
            var (expected, answer) = (Apply(ample, request), Apply(scarce, request));
            if (request.Session == 0) sessions.Add(expected.Uid);
            if (answer.Status == WriteStatus.Expired && expected.Status == WriteStatus.Done) refused++;
            else Assert.Equal((expected.Status, expected.Uid), (answer.Status, answer.Uid));
            Assert.Equal(ample.Totals, scarce.Totals);
            if (step % 1000 == 0) scarce = MemoryCheckpoint.Restore(scarce.Capture(), Short());
        }

        Assert.InRange(refused, 100, 20_000);

        WriteRequest Draw()
        {
            var session = sessions[^random.Next(1, Math.Min(sessions.Count, 7) + 1)];
            var number = random.Next(100) == 0 ? long.MaxValue - random.Next(3)
                : (ample.Applied.Value - session) / 8 + random.Next(1, 30);
            var lowWater = random.Next(50) == 0 && number < int.MaxValue ? Math.Max(0, number - random.Next(60)) : 0;
            return WriteRequestCodec.Create(
                session, number, lowWater, [Put($"k{random.Next(3)}", Large[..random.Next(200)])], random.Next(2) == 0);
        }
    }
}
