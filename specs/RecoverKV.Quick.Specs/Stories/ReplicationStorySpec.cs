using Akka.Actor;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.Specs.Stories;

/// <summary>
/// What RecoverKV does, in a few short specs; start here. Three nodes run in this process. The spec is an Akka.NET
/// application that sends messages to their store actors over Akka.Remote, and receives the replies with test probes.
/// </summary>
public sealed class ReplicationStorySpec() : Story(RecoverKvStore.RemoteConfig)
{
    private const int FetchChunk = 5;
    private TestCluster _cluster = null!;

    public override async Task InitializeAsync() => _cluster = await StartClusterAsync(3, tls: false, settings: $"""
        {TestNode.WithActorApi}
        # One small request for missing entries at a time, which a slow machine does not repeat.
        recoverkv.fetch.entries = {FetchChunk}
        recoverkv.fetch.in-flight = 1
        recoverkv.fetch-timeout = 20s
        """);

    [Fact]
    public async Task The_sequencer_puts_all_writes_into_one_order_of_uids()
    {
        // Three clients write the same key at once, each through another node.
        var clients = _cluster.Nodes.Select(node => (Store: StoreOf(node), Probe: CreateTestProbe())).ToArray();
        for (var i = 0; i < 10; i++)
            foreach (var (store, probe) in clients) store.Tell(new Put("k", "v") { ReturnPrevious = true }, probe);

        var writes = new List<Written>();
        foreach (var (_, probe) in clients)
            for (var i = 0; i < 10; i++) writes.Add(await probe.ExpectMsgAsync<Written>());

        // Each write has replaced the one with the next lower uid, and the highest one remains.
        writes.Sort((a, b) => a.Uid.CompareTo(b.Uid));
        Assert.Null(writes[0].Previous);
        Assert.Equal(writes[..^1].Select(w => w.Uid), writes[1..].Select(w => w.Previous!.Uid));
        Assert.Equal(writes[^1].Uid, (await GetAsync(_cluster.Nodes[0], "k")).Value?.Uid);
    }

    [Fact]
    public async Task An_acknowledged_write_is_on_every_replica()
    {
        var written = await PutAsync(_cluster.Nodes[0], "greeting", "hello");

        foreach (var node in _cluster.Nodes)
        {
            Assert.Equal(new StoredValue("hello", written.Uid), (await GetAsync(node, "greeting")).Value);
            // A store actor may read from any replica, so look into this node's own as well.
            Assert.Equal(written.Uid, Assert.Single(await _cluster.ReadAsync(node, "greeting"))?.Uid);
        }
    }

    [Fact]
    public async Task When_the_sequencer_fails_another_node_continues_its_uids()
    {
        var sequencer = await _cluster.SequencerAsync();
        var survivor = _cluster.Nodes.First(node => node != sequencer);
        var before = await PutAsync(sequencer, "before", "the crash");

        await sequencer.CrashAsync();
        var after = await PutAsync(survivor, "after", "the crash");

        Assert.NotEqual(sequencer, await _cluster.SequencerAsync());
        Assert.True(after.Uid > before.Uid);
        Assert.Equal(before.Revision + 1, after.Revision);
        Assert.Equal(new StoredValue("the crash", before.Uid), (await GetAsync(survivor, "before")).Value);
    }

    [Fact]
    public async Task A_numbered_write_that_is_sent_again_after_a_fail_over_takes_effect_once()
    {
        var sequencer = await _cluster.SequencerAsync();
        var survivor = _cluster.Nodes.First(node => node != sequencer);
        var opened = await AskAsync<SessionOpened>(sequencer, new OpenSession());
        var order = new Put("order", "placed") { Session = opened.Session, Number = 1 };
        var first = await AskAsync<Written>(sequencer, order);

        // Suppose that the reply was lost with the node. Meanwhile, another client has changed the key.
        await sequencer.CrashAsync();
        await PutAsync(survivor, "order", "shipped");

        Assert.Equal(first, await AskAsync<Written>(survivor, order));
        Assert.Equal("shipped", (await GetAsync(survivor, "order")).Text);
    }

    [Fact]
    public async Task A_restarted_replica_replays_its_journal_and_fetches_only_the_gap()
    {
        var sequencer = await _cluster.SequencerAsync();
        var replica = _cluster.Nodes.First(node => node != sequencer);
        await PutManyAsync(sequencer, "old", 100);
        var before = (await _cluster.WaitUntilHealedAsync())[replica]!;
        await replica.CrashAsync();
        await PutManyAsync(sequencer, "new", 40);

        // It restarts where its peers cannot reach it, and it has no checkpoint. All that it has is from its journal.
        await _cluster.CutOneWayAsync(_cluster.Nodes, [replica]);
        await _cluster.StartAsync(replica);
        var restarted = await _cluster.WaitUntilAsync("the replica has replayed", s => s[replica] is { Uid: > 0 });
        var replayed = restarted[replica]!.Uid;
        Assert.Equal(before.Uid, replayed);
        Assert.True(replayed > 100, $"It replayed {replayed} entries, but there was a session and 100 puts.");
        Assert.False(File.Exists(Path.Combine(replica.Data, CheckpointFile.Name)));
        Assert.Equal(0, await replica.FetchedUidsAsync());

        // Then it fetches what it missed. Each change of view can make it ask for one chunk again.
        await _cluster.HealAsync();
        var after = (await _cluster.WaitUntilHealedAsync())[replica]!;
        var gap = after.Uid - replayed;
        Assert.True(gap >= 40, $"The gap had {gap} entries, but there were 40 puts.");
        Assert.InRange(await replica.FetchedUidsAsync(), gap, gap + (after.Epoch - before.Epoch) * FetchChunk);
        Assert.Equal(140, (await _cluster.DumpWhenServingAsync(replica)).Count);
    }

    [Fact]
    public async Task In_a_partition_the_majority_continues_and_the_minority_catches_up_afterwards()
    {
        var isolated = await _cluster.SequencerAsync();
        var majority = _cluster.Nodes.First(node => node != isolated);
        var old = await PutAsync(isolated, "color", "red");
        await _cluster.WaitUntilHealedAsync();

        await _cluster.IsolateAsync(isolated);
        var current = await PutAsync(majority, "color", "green");

        // The former sequencer still has the old value, and refuses to serve it as the current one.
        var stale = await _cluster.ReadAsync(isolated, ReadConsistency.Stale, "color");
        Assert.Equal(old.Uid, Assert.Single(stale.Versions)?.Uid);
        var refused = await _cluster.Client.ReadAsync(isolated, ReadConsistency.Linearizable, "color");
        Assert.Equal(ReadStatus.NotAlive, refused?.Status);
        // The partition cuts only the links between replicas. That node's store actor reads from the majority.
        Assert.Equal("green", (await GetAsync(isolated, "color")).Text);

        await _cluster.HealAsync();
        await _cluster.WaitUntilHealedAsync();
        Assert.Equal(current.Uid, Assert.Single(await _cluster.ReadAsync(isolated, "color"))?.Uid);
    }

    [Fact]
    public async Task A_node_that_has_lost_its_disk_is_rebuilt_from_its_peers()
    {
        var sequencer = await _cluster.SequencerAsync();
        var wiped = _cluster.Nodes.First(node => node != sequencer);
        await PutManyAsync(sequencer, "key", 20);

        await wiped.CrashAsync();
        Directory.Delete(wiped.Data, recursive: true);
        await _cluster.StartAsync(wiped);

        await _cluster.WaitUntilHealedAsync();
        Assert.Equal(20, (await _cluster.DumpWhenServingAsync(wiped)).Count);
    }

    [Fact]
    public async Task An_acknowledged_write_survives_the_crash_of_all_nodes()
    {
        var written = await PutAsync(_cluster.Nodes[0], "greeting", "hello");

        await Task.WhenAll(_cluster.Nodes.Select(node => node.CrashAsync()));
        await Task.WhenAll(_cluster.Nodes.Select(_cluster.StartAsync));

        foreach (var node in _cluster.Nodes)
            Assert.Equal(written.Uid, Assert.Single(await _cluster.ReadAsync(node, "greeting"))?.Uid);
    }

    [Fact]
    public async Task An_actor_that_watches_a_key_receives_a_write_through_another_node()
    {
        var subscriber = CreateTestProbe();
        StoreOf(_cluster.Nodes[0]).Tell(new Watch("color"), subscriber);
        await subscriber.ExpectMsgAsync<WatchStarted>();

        var written = await PutAsync(_cluster.Nodes[1], "color", "green");

        var change = Assert.Single((await subscriber.ExpectMsgAsync<WatchEvents>()).Events);
        Assert.Equal(("green", written.Revision), (change.Text, change.Revision));
    }

    private ActorSelection StoreOf(TestNode node) => Sys.ActorSelection(node.StorePath);

    private async Task<TReply> AskAsync<TReply>(TestNode node, StoreRequest request)
    {
        var probe = CreateTestProbe();
        StoreOf(node).Tell(request, probe);
        return await probe.ExpectMsgAsync<TReply>();
    }

    private Task<Written> PutAsync(TestNode node, Key key, string value) =>
        AskAsync<Written>(node, new Put(key, value));

    private Task<ValueRead> GetAsync(TestNode node, Key key) => AskAsync<ValueRead>(node, new Get(key));

    private async Task PutManyAsync(TestNode node, string prefix, int count)
    {
        var probe = CreateTestProbe();
        for (var i = 0; i < count; i++) StoreOf(node).Tell(new Put($"{prefix} {i}", "value"), probe);
        for (var i = 0; i < count; i++) await probe.ExpectMsgAsync<Written>();
    }
}
