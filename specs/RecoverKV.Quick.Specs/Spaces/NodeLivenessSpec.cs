using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Threading;
using RecoverKV.Server.Spaces.Links;

namespace RecoverKV.Specs.Spaces;

/// <summary>R18: two nodes learn from their pings whether the other is alive, and how late it is.</summary>
public sealed class NodeLivenessSpec
{
    private static readonly NodeId Self = new("n1"), Peer = new("n2");

    private readonly RecentPeak _waits = new();
    private readonly NodeLiveness _liveness;
    private long _now;

    public NodeLivenessSpec() => _liveness = new NodeLiveness(Self, _waits, () => _now);

    [Fact]
    public void A_silent_peer_is_reported_once()
    {
        _liveness.Heard(Peer, PeerChannel.Ping);
        Assert.Equal([false, false, true, false], Sweeps(4));
        Assert.Equal(TimeSpan.Zero, _liveness.AliveFor(Peer));
    }

    [Fact]
    public void A_pause_of_this_node_is_not_the_silence_of_its_peer()
    {
        _liveness.Heard(Peer, PeerChannel.Ping);
        _now += 60_000;
        Assert.True(_liveness.AliveFor(Peer) > TimeSpan.Zero);
        Assert.Equal([false, false, false, true], Sweeps(4));
    }

    [Fact]
    public void Lateness_travels_with_the_answer_and_is_forgotten()
    {
        _waits.Add(_now, 700);
        _liveness.Heard(Peer, _liveness.Answer());
        Assert.Equal(700, _liveness.LatenessOf(Peer).TotalMilliseconds);
        Sweeps(4);
        Assert.Equal(TimeSpan.Zero, _liveness.LatenessOf(Self));
    }

    private List<bool> Sweeps(int count) => [.. Enumerable.Range(0, count).Select(_ =>
    {
        _now += 1000;
        return _liveness.Sweep();
    })];
}
