using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R4: events between the steps of a large deletion. Each step deletes one key.</summary>
public sealed class LargeRequestScriptsSpec
{
    private static readonly KeyRange Bulk = KeyRange.Prefix("bulk/");
    private readonly LinkedCores _cluster = new(3, change: o => o with { DeletesPerStep = 1 }) { Patience = 20_000 };

    public LargeRequestScriptsSpec()
    {
        foreach (var keys in Enumerable.Range(0, 400).Chunk(100))
            _cluster.Execute(Then([.. keys.Select(key => APut($"bulk/{key}"))]));
        _cluster.Put("k");
    }

    [Fact]
    public void A_lease_that_is_granted_between_two_views_of_one_sequencer_has_its_full_time()
    {
        const int Ttl = 5000;
        var core = _cluster[1].Core;
        CommitAfterDeletion(new GrantLease(7, Ttl));
        _cluster.Hold(packet => packet.Message is Promise);
        _cluster.BeginViewChange();
        _cluster.Until(() => core is { HasSequencer: true, IsSequencer: false });
        Assert.Null(core.State.Leases.Find(7));
        ApplyWithoutTick();
        var grantedAt = _cluster.Time;
        Assert.NotNull(core.State.Leases.Find(7));

        _cluster.StopHolding();
        _cluster.Until(() => core.State.Leases.Find(7) is null);
        Assert.Equal((1, 2), (_cluster.Sequencer, _cluster.Views.Count));
        Assert.InRange(_cluster.Time - grantedAt, Ttl, 2 * Ttl);
    }

    [Fact]
    public void A_transaction_that_is_retried_while_the_next_sequencer_applies_it_gets_what_it_read()
    {
        var request = _cluster.Begin(Then(ARead(KeyRange.Only("k")), ADelete(Bulk)));
        _cluster.Until(() => _cluster[2].Core.IsPaused && _cluster[3].Core.IsPaused);
        // The first sequencer must not finish the request and respond.
        _cluster.IsPaused = node => node == 1;
        _cluster.FailOver();
        Assert.True(_cluster[_cluster.Sequencer].Core.IsPaused);

        _cluster.Submit(request);
        Assert.Equal("k=v", Texts(_cluster.ResponseTo(request).Transaction!.Outcomes[0]));
    }

    [Fact]
    public void A_watch_of_a_future_revision_outlives_the_compaction_of_an_earlier_deletion()
    {
        var from = _cluster[1].Core.State.Revision + 2;
        _cluster.Input(1, (core, now) => core.Watch(now, Given.Ann, new WatchRequest(1, Bulk, from)));
        _cluster.Until(() => _cluster[1].Core.WatchCount == 1);
        CommitAfterDeletion(Then(APut("bulk/new")), new Compact(from));
        ApplyWithoutTick();
        Assert.Equal(from, _cluster[1].Core.State.Compacted);

        _cluster.Wait(100);
        var responses = _cluster.Responses<Effect.AnswerWatch>().Select(effect => effect.Answer).ToArray();
        Assert.All(responses, response => Assert.Equal(WatchStatus.Done, response.Status));
        Assert.Equal(from, Assert.Single(responses.SelectMany(response => response.Changes)).Item.ModRevision);
    }

    private void CommitAfterDeletion(params Command[] commands)
    {
        var core = _cluster[1].Core;
        _cluster.Begin([Then(ADelete(Bulk)), .. commands]);
        _cluster.Until(() => core.IsPaused && core.Committed - core.Applied > commands.Length);
    }

    private void ApplyWithoutTick()
    {
        while (_cluster[1].Core.Applied < _cluster[1].Core.Committed)
            _cluster.Input(1, (core, now) => core.ApplyMore(now));
    }
}
