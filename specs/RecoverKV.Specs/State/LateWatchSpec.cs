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

    [Fact]
    public void R14_watches_of_the_same_keys_get_many_changes_at_once_and_do_not_delay_another()
    {
        var state = new KeyValueState();
        state.Apply(U(1), R(1));
        for (var uid = 2; uid <= 21; uid++) state.Apply(U(uid), Write(1, uid, Put("hot", new string('x', 1000))));
        state.Apply(U(22), R(22));
        var answers = new List<WatchAnswer>();
        var watches = new WatchTable(state, (_, answer) => answers.Add(answer), 1024 * 1024);
        var client = new Filling(int.MaxValue);
        for (var id = 1; id <= 2000; id++) watches.Begin(client, new WatchRequest(id, KeyRange.Only("hot"), From: 1));
        watches.Begin(client, new WatchRequest(2001, KeyRange.Only("k22"), From: 1));
        answers.Clear();

        watches.CatchUp();
        Assert.Single(Assert.Single(answers, answer => answer.Id == 2001).Changes);
        for (var step = 0; step < 100 && watches.HasLate; step++) watches.CatchUp();

        Assert.Equal(Enumerable.Range(1, 2001), answers.Select(answer => (int)answer.Id).Order());
        Assert.All(answers.Where(answer => answer.Id <= 2000), answer => Assert.Equal(20, answer.Changes.Count));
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
