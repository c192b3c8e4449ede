using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.State;

/// <summary>R14: who watches, and has to catch up.</summary>
public sealed class LateWatchSpec
{
    /// <summary>A client whose connection takes so many more answers to whether it takes changes.</summary>
    private sealed class Filling(int yes) : ICaller
    {
        private int _yes = yes;

        public Share Share { get; } = new();

        public bool TakesMore => _yes-- > 0;

        public void Drain() => _yes = int.MaxValue;
    }

    private readonly KeyValueState _state = new();
    private readonly List<WatchAnswer> _answers = [];

    private WatchTable LateWatches(int watches, int changes, ICaller client)
    {
        _state.Apply(U(1), R(1));
        for (var uid = 2; uid < 2 + changes; uid++)
            _state.Apply(U(uid), Write(1, uid, Put("hot", new string('x', 1000))));
        var table = new WatchTable(_state, (_, answer) => _answers.Add(answer), 1024 * 1024);
        for (var id = 1; id <= watches; id++) table.Begin(client, new WatchRequest(id, KeyRange.Only("hot"), From: 1));
        _answers.Clear();
        return table;
    }

    [Fact]
    public void R14_watches_with_the_same_backlog_get_many_changes_at_once_and_advance_together()
    {
        var table = LateWatches(2000, 200, new Filling(int.MaxValue));

        for (var step = 0; step < 50; step++) table.CatchUp();
        var told = _answers.GroupBy(answer => answer.Id, (_, own) => own.Sum(answer => answer.Changes.Count)).ToList();
        Assert.Equal(2000, told.Count);
        Assert.InRange(told.Max() - told.Min(), 0, 64);

        for (var step = 0; step < 200; step++) table.CatchUp();
        Assert.Equal(2000 * 200, _answers.Sum(answer => answer.Changes.Count));
        Assert.InRange(_answers.Count, 2000, 2000 * 20);
    }

    [Fact]
    public void R14_watches_without_a_backlog_take_no_turns()
    {
        var table = LateWatches(5000, 1, new Filling(int.MaxValue));
        table.CatchUp();
        Assert.False(table.HasLate);
    }

    [Fact]
    public void R14_the_watches_of_a_stalled_client_do_not_slow_down_another()
    {
        var table = LateWatches(10_000, 400, new Filling(0));
        table.Begin(new Filling(int.MaxValue), new WatchRequest(1, KeyRange.Only("hot"), From: 1));
        table.CatchUp();
        Assert.Equal(400, _answers.Sum(answer => answer.Changes.Count));
    }

    [Fact]
    public void R14_changes_wait_for_who_takes_no_more_while_they_are_read()
    {
        var state = new KeyValueState();
        state.Apply(U(1), R(1));
        for (var uid = 2; uid <= 4; uid++) state.Apply(U(uid), R(uid));
        var told = new List<string>();
        var watches = new WatchTable(
            state, (_, answer) => told.AddRange(answer.Changes.Select(c => c.Item.Key.ToString())), 1000);
        var client = new Filling(2);
        watches.Begin(client, new WatchRequest(1, KeyRange.All, From: 1));
        watches.CatchUp();
        client.Drain();
        watches.CatchUp();
        Assert.Equal(["k2", "k3", "k4"], told);
    }
}
