using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R13: for how long the key history is kept, also by a sequencer that starts from a checkpoint.</summary>
public sealed class HistoryRetentionSpec : CheckpointFileFixture
{
    private const int Limit = 100_000, Day = 24 * 3600;

    private KeyValueState _state;
    private AutoCompaction _compaction;
    private uint _seconds = 1000;

    public HistoryRetentionSpec() => _compaction = Lead(_state = State);

    private TimeSpan Now => TimeSpan.FromSeconds(_seconds);

    [Fact]
    public void A_week_ends_although_the_sequencer_changes_every_day()
    {
        for (var day = 0; day < 10; day++)
        {
            PutKeys("k", 1);
            Pass(Day - 3600);
            _compaction = Lead(_state);
            Pass(3600);
        }

        // The third day's write was the latest one a week ago.
        Assert.Equal(4, _state.Compacted);
    }

    [Fact]
    public void A_large_delete_leaves_memory_once_its_watchers_have_had_time()
    {
        PutKeys("a/", 4000);
        var before = _state.Bytes + _state.Keys.HistoryBytes;
        Delete("a/");
        Assert.InRange(_state.Bytes + _state.Keys.HistoryBytes - before, 0, 4000 * 16);

        Pass(600);

        Assert.Equal(_state.Revision, _state.Compacted);
    }

    [Fact]
    public void The_size_of_small_and_large_changes_stays_exact_through_a_sweep_and_a_restart()
    {
        for (var i = 0; i < 20; i++)
            Apply(Write(1, _state.Applied.Value, Put("k", new string('v', i % 2 * 20_000))));
        Assert.Equal(_state.History.Bytes, _state.History.KeptBytes);
        _state.Compact(10);
        _state.Sweep();
        Assert.Equal(_state.History.Bytes, _state.History.KeptBytes);
        Save();
        _state = Load().State;
        PutKeys("a/", 100);
        Assert.Equal(_state.History.Bytes, _state.History.KeptBytes);
    }

    private AutoCompaction Lead(KeyValueState state)
    {
        var compaction = new AutoCompaction(state, new OwnRequests(), TimeSpan.FromDays(7), Limit);
        compaction.Begin(Now, _seconds);
        return compaction;
    }

    private void Pass(int seconds)
    {
        for (var end = _seconds + seconds; ; _seconds += 600)
        {
            List<WriteRequest> proposals = [];
            _compaction.Propose(Now, isCaughtUp: true, isDiskFull: false, proposals);
            proposals.ForEach(Apply);
            if (_seconds >= end) return;
        }
    }

    private void PutKeys(string prefix, int count)
    {
        foreach (var some in Enumerable.Range(0, count).Chunk(100))
            Apply(Write(1, _state.Applied.Value, [.. some.Select(i => Put($"{prefix}{i:D4}", new string('v', 100)))]));
    }

    private void Delete(string prefix) => Apply(WriteRequestCodec.Create(
        1, _state.Applied.Value, 0, [],
        command: new Transaction([], [new TransactionOperation.Delete(KeyRange.Prefix(prefix))], [])));

    private void Apply(WriteRequest request) => _state.Apply(_state.Applied.Next, request.At(_seconds));
}
