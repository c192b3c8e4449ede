using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Watches;
using RecoverKV.Server.Web;
using RecoverKV.Specs.State;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Etcd;

/// <summary>R14: an event is encoded once for the watches that get it in the same form.</summary>
public sealed class SharedEventsSpec
{
    private sealed class Watcher : ICaller
    {
        public Share Share { get; } = new();

        public bool TakesMore => true;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Each_form_has_one_encoding_in_each_protocol(bool areLate)
    {
        var changes = Changes("new", areLate);

        foreach (var change in changes)
        {
            var alone = new WatchChange(change.Item, change.Previous);
            Assert.Equal(Native(alone), Native(change));
            Assert.Equal(Binary(alone), Binary(change));
            Assert.Equal(GatewayJson.Of(Response(alone)), GatewayJson.Of(Response(change)));
        }

        Assert.Equal(3, changes.Count(change => change.Previous?.Text == "old"));
        Assert.Equal(2, Distinct(change => change.Shared!.Native));
        Assert.Equal(2, Distinct(change => ((Api.Event)change.Shared!.Etcd!).Binary));
        Assert.Equal(2, Distinct(change => ((Api.Event)change.Shared!.Etcd!).Json));

        int Distinct(Func<WatchChange, object?> of) =>
            changes.Select(of).Distinct(ReferenceEqualityComparer.Instance).Count();
    }

    [Fact]
    public void A_large_value_is_not_copied()
    {
        var changes = Changes(new string('v', 100_000), areLate: false);

        Assert.All(changes, change => Assert.Contains(change.Item.Value, Pieces.Binary(Response(change))));
        Assert.Single(changes.Select(change => change.Item.Value).Distinct());
    }

    private static List<WatchChange> Changes(string value, bool areLate)
    {
        var (kit, changes) = (new StateKit(), new List<WatchChange>());
        var table = new WatchTable(kit.State, (_, answer) => changes.AddRange(answer.Changes), 1000);
        kit.Put("k", "old");
        var from = kit.State.Revision + 1;
        if (areLate) kit.Put("k", value);
        for (var i = 0; i < 6; i++)
            table.Begin(new Watcher(), new WatchRequest(1, KeyRange.Only("k"), from, Previous: i % 2 == 0));
        if (!areLate) kit.Put("k", value);
        table.Applied(kit.State.History.Last);
        table.CatchUp();
        Assert.Equal(6, changes.Count);
        return changes;
    }

    private static byte[] Native(WatchChange change) =>
        WatchesCodec.Encode(new WatchReplies([new WatchAnswer(1, WatchStatus.Done, [change], 3)])).ToArray();

    private static byte[] Binary(WatchChange change) =>
        [.. Pieces.Binary(Response(change)).SelectMany(piece => piece.ToArray())];

    private static Api.WatchResponse Response(WatchChange change)
    {
        var events = new EventList();
        events.Add(change);
        return new() { Header = new() { Revision = 3 }, WatchId = 4, Fragment = true, Changes = events };
    }
}
