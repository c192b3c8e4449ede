using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R18: a space rests although it has watches and leases, and although its nodes are late.</summary>
public sealed class RestScriptsSpec
{
    private const long LeaseId = 7;

    private readonly int[] _all = [1, 2, 3];
    private LinkedCores _cluster = null!;
    private Func<int, int> _lateness = _ => 0;
    private int _cutOffAliveFor;

    private bool Rests => _all.Except(_cluster.CutOff).All(node => _cluster[node].Core.IsResting);

    private bool HasLease => _cluster[2].Core.State.Leases.Count > 0;

    [Theory]
    [InlineData(300)]
    [InlineData(1500)]
    public void A_woken_space_rests_again_without_pings_or_elections_while_its_nodes_stay_late(int lateness)
    {
        Start();
        (_lateness, _cluster.Delay) = (_ => lateness, (_, _) => lateness);
        var needless = _cluster.Record(packet => packet.Message is Canvass or Probe { Clock.Ticks: > 0 });
        _cluster.Put("l");
        Assert.Equal(Ms(250), _cluster[2].Core.LateTick);
        _cluster.Wait(4000 + 4 * lateness);
        Assert.Equal(10 * 4, MessagesAtRest(20_000));
        Assert.Empty(needless);
    }

    [Theory]
    [InlineData(1, "n2 n3")]
    [InlineData(3, "n1 n2")]
    public void Lateness_does_not_excuse_a_silent_node(int lost, string others)
    {
        Start();
        _lateness = _ => 1000;
        _cluster.CutOff.Add(lost);
        _cluster.Until(() => _cluster.InSync == others, within: 6000);
    }

    [Fact]
    public void An_election_does_not_wait_for_a_silent_sequencer_whose_node_still_counts_as_alive()
    {
        Start();
        _cluster.KeepWriting();
        _cluster.Wait(12_000);
        var promises = _cluster.Record(packet => packet.Message is Promise _);
        _cutOffAliveFor = 1000;
        _cluster.CutOff.Add(1);
        _cluster.Until(() => promises.Count > 0);
        _cluster.Until(() => _cluster.InSync == "n2 n3", within: 100);
    }

    [Fact]
    public void A_silence_is_excused_only_while_the_node_counts_as_alive()
    {
        Start();
        _cutOffAliveFor = 20_000;
        _cluster.CutOff.Add(1);
        MessagesAtRest(3000);
        _cutOffAliveFor = 0;
        _cluster.Until(() => _cluster.InSync == "n2 n3", within: 4000);
    }

    [Fact]
    public void Steady_writes_leave_a_single_late_node_behind_until_they_end()
    {
        Start();
        (_lateness, _cluster.Delay) = (node => node == 3 ? 200 : 0, (_, to) => to == 3 ? 200 : 0);
        for (var end = _cluster.Time + 30_000; _cluster.Time < end; _cluster.Wait(100)) _cluster.Put("l");
        Assert.Equal("n1 n2", _cluster.InSync);
        _cluster.Until(() => _cluster.InSync == "n1 n2 n3" && Rests, within: 8000);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_hung_replica_is_left_behind_after_a_while_even_without_calls(int hung)
    {
        Start();
        _cluster.IsPaused = node => node == hung;
        MessagesAtRest(8000);
        _cluster.Until(() => !_cluster.Views[^1].InSync.Contains(Node(hung)), within: 7000);
    }

    [Fact]
    public void An_idle_watch_gets_progress_at_rest_and_outlasts_a_fail_over()
    {
        Start();
        Watch(2);
        var before = _cluster.Responses<Effect.AnswerWatch>().Count();
        Assert.Equal(10 * 4, MessagesAtRest(20_000));
        Assert.InRange(_cluster.Responses<Effect.AnswerWatch>().Count() - before, 10, 20);
        _cluster.Ticks = node => node != 2 || !_cluster[2].Core.IsResting;
        _cluster.Wait(1500);
        _cluster.Delay = (_, _) => 10;
        _cluster.Sever(1);
        _cluster.UntilNextView();
        _cluster.Put("watched");
        _cluster.Until(() => _cluster.Responses<Effect.AnswerWatch>().Any(effect => effect.Answer.Changes.Count == 1));
    }

    [Fact]
    [ScriptOf(InjectedBugs.RestsWhenCutOff)]
    public void A_watch_ends_as_soon_as_its_node_finds_itself_cut_off()
    {
        Start();
        Watch(1);
        // A node takes longer to find that out than the last echo lasts.
        _cluster.Wait(1000);
        _cluster.CutOff.Add(1);
        _cluster.Wait(600);
        Script.Forbid("a watch that is left behind", _cluster[1].Core.WatchCount > 0);
    }

    [Fact]
    public void A_renewed_lease_costs_only_its_confirmations()
    {
        Start();
        Grant(10_000);
        Renew();
        _cluster.Wait(1000);
        var (log, messages) = (_cluster[1].Core.Committed, _cluster.Messages);
        for (var renewal = 0; renewal < 10; renewal++, MessagesAtRest(4000)) _cluster.BeginKeepAlive(1, LeaseId);
        Assert.Equal((log, 20 * 4 + 10 * 2), (_cluster[1].Core.Committed, _cluster.Messages - messages));
        Assert.Equal(11, _cluster.Responses<Effect.AnswerLeases>().Count(e => e.Reply.Status == ReadStatus.Done));
        Assert.True(HasLease);
    }

    [Fact]
    public void The_renewal_of_a_short_lease_is_a_call()
    {
        Start();
        Grant(5000);
        Renew();
        Assert.False(_cluster[2].Core.IsResting);
    }

    [Fact]
    public void A_lease_ages_at_rest_also_for_the_next_sequencer()
    {
        Start();
        var grantedAt = Grant(30_000);
        MessagesAtRest(20_000);
        _cluster.Sever(1);
        _cluster.Until(() => !HasLease, within: 10_000);
        Assert.InRange(_cluster.Time - grantedAt, 30_000, 32_500);
    }

    [Fact]
    [ScriptOf(InjectedBugs.RestNotCounted)]
    public void A_lease_expires_in_time_with_the_rare_ticks_of_a_rest()
    {
        Start();
        Grant(10_000);
        Renew();
        _cluster.Ticks = node => !Rests || _cluster[node].Now >= _cluster[node].Core.RestEndsAt;
        MessagesAtRest(9900);
        Assert.True(HasLease);
        Script.Forbid("a late expiry", !_cluster.Reaches(() => !HasLease, 200));
    }

    [Fact]
    public void A_keep_alive_that_waits_out_a_pause_of_a_resting_sequencer_is_in_time()
    {
        Start();
        Grant(10_000);
        Renew();
        _cluster.Wait(9000);
        _cluster.IsPaused = node => node == 1;
        _cluster.Wait(2000);
        _cluster.IsPaused = _ => false;
        _cluster.Wait(100);
        Renew();
        _cluster.Wait(5000);
        Assert.True(HasLease);
    }

    [Fact]
    [ScriptOf(InjectedBugs.KeepAliveNeverWakes)]
    public void A_forwarded_keep_alive_finds_a_hung_sequencer()
    {
        Start();
        _cluster.Wait(1500);
        _cluster.IsPaused = node => node == 1;
        _cluster.Input(2, (core, now) => core.Forward(now, [new KeepAlive()]));
        Assert.True(Rests);
        Script.Forbid("a hung sequencer that stays", !_cluster.Reaches(() => _cluster.InSync == "n2 n3", 1500));
    }

    [Fact]
    [ScriptOf(InjectedBugs.StartNotAwaited)]
    public void Replicas_that_start_seconds_apart_hold_one_election()
    {
        Start();
        var (views, startsAt) = (_cluster.Views.Count, _cluster.Time + 5000);
        foreach (var node in _all) _cluster.RestartWith(node);
        _cluster.Hold(packet => _cluster.Time < startsAt && (packet.From == 1 || packet.To == 1));
        _cluster.Until(() => Rests, within: 10_000);
        Script.Forbid("a second election", _cluster.Views.Count > views + 1);
    }

    private void Start()
    {
        _cluster = new LinkedCores(3, change: options => LinkedCores.OfNode(options) with
        {
            RestInterval = Ms(2000),
            Liveness = new Liveness(this, options.Self.Node),
        });
        _cluster.Put("k");
        _cluster.Until(() => Rests);
    }

    private long MessagesAtRest(int milliseconds)
    {
        var before = _cluster.Messages;
        Assert.False(_cluster.Reaches(() => !Rests, milliseconds));
        return _cluster.Messages - before;
    }

    private void Watch(int node)
    {
        _cluster.Input(node, (core, now) => core.Watch(now, Ann, new WatchRequest(1, KeyRange.All)));
        _cluster.Until(() => Rests && _cluster[node].Core.WatchCount == 1);
    }

    private int Grant(long timeToLive)
    {
        var at = _cluster.Time;
        _cluster.Execute(new GrantLease(LeaseId, timeToLive));
        _cluster.Until(() => Rests);
        return at;
    }

    private void Renew()
    {
        var reply = _cluster.BeginKeepAlive(1, LeaseId);
        _cluster.Until(() => reply()?.Status == ReadStatus.Done, within: 100);
    }

    private sealed class Liveness(RestScriptsSpec spec, NodeId self) : INodeLiveness
    {
        public TimeSpan AliveFor(NodeId node) =>
            Ms(node != self && spec._cluster?.CutOff.Any(n => Node(n) == node || Node(n) == self) == true
                ? spec._cutOffAliveFor
                : 1000);

        public TimeSpan LatenessOf(NodeId node) => Ms(spec._lateness(node.Name[^1] - '0'));
    }

    private sealed class KeepAlive : IFrontQuestion
    {
        public Principal Principal => Principal.Anonymous;
        public TimeSpan Timeout => Ms(3000);
        public bool IsAbandoned => false;
        public LeaseQuestion Question => LeaseQuestion.KeepAlive;
        public long Lease => LeaseId;
    }
}
