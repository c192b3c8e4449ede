using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;

namespace RecoverKV.Specs.Network;

public sealed class PeerDirectorySpec
{
    private static readonly Member A = At("a", 1), B = At("b", 2), C = At("c", 3);
    private readonly Member[] _configured = [A, B];
    private readonly PeerDirectory _peers;

    public PeerDirectorySpec() => _peers = new PeerDirectory(_configured);

    private static Member At(string node, int port) => Member.Parse($"{node}@host:{port}")!;

    [Fact]
    public void An_unlisted_peer_is_known_by_its_latest_announcement()
    {
        Assert.Null(_peers.Announce(C));
        var version = _peers.Version;
        Assert.Null(_peers.Announce(At("c", 4)));

        Assert.NotEqual(version, _peers.Version);
        Assert.Equal((At("c", 4), null), (_peers.Find("c"), _peers.Find("host", 3)));
    }

    [Fact]
    public void A_listed_address_wins_and_the_refusal_says_where_it_comes_from()
    {
        _peers.UseRecorded(_configured);
        Assert.Equal("recoverkv.members on this node has b@host:2", _peers.Announce(At("b", 9)));
        _peers.Announce(At("c", 9));
        _peers.Announce(At("d", 2));

        _peers.UseRecorded([A, B, C]);

        Assert.Contains("`recoverkv member update b host:9`", _peers.Announce(At("b", 9)));
        Assert.Equal((C, B, null), (_peers.Find("c"), _peers.Find("host", 2), _peers.Find("host", 9)));
    }

    [Fact]
    public void A_removed_node_can_be_answered_but_is_not_missed()
    {
        var unreachable = new UnreachablePeers(static () => 0);
        unreachable.Failed(B, new OperationCanceledException());
        Assert.NotNull(unreachable.Describe(_peers.IsExpected));

        _peers.UseRecorded([A]);

        Assert.Equal(B, _peers.Find("b"));
        Assert.Null(unreachable.Describe(_peers.IsExpected));
    }

    [Fact]
    public void The_oldest_announcement_is_forgotten_first()
    {
        for (var i = 0; i <= PeerDirectory.MaxAnnounced; i++) _peers.Announce(At($"n{i}", 100 + i));

        Assert.Equal((null, At("n1", 101), A), (_peers.Find("n0"), _peers.Find("n1"), _peers.Find("a")));
    }
}
