using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Network;

public sealed class UnreachablePeersSpec
{
    private const string OfB = "Cannot reach b@b.invalid:2: refused";
    private static readonly Member B = Member.Parse("b@b.invalid:2")!, C = Member.Parse("c@c.invalid:3")!;
    private readonly UnreachablePeers _peers;
    private long _now;

    public UnreachablePeersSpec() => _peers = new UnreachablePeers(() => _now);

    [Fact]
    public void A_short_outage_is_not_reported()
    {
        Assert.Empty(Fail(B, UnreachablePeers.GracePeriod));
        Assert.Null(_peers.Describe());
        Assert.Null(_peers.Reached(B));
    }

    [Fact]
    public void A_long_outage_is_logged_once_and_so_is_its_end()
    {
        Assert.Equal([OfB], Fail(B, 3 * UnreachablePeers.LogInterval));
        Assert.Equal("cannot reach b@b.invalid:2: refused", _peers.Describe());
        Assert.Equal("b@b.invalid:2 is reachable again", _peers.Reached(B));
        Assert.Null(_peers.Describe());
        Assert.Null(_peers.Reached(B));
    }

    [Fact]
    public void A_peer_that_comes_and_goes_does_not_flood_the_log()
    {
        List<string?> lines = [];
        for (var i = 0; i < 10; i++) lines.AddRange([.. Fail(B, 2 * UnreachablePeers.GracePeriod), _peers.Reached(B)]);
        Assert.Equal([OfB, "b@b.invalid:2 is reachable again"], lines.OfType<string>());
    }

    [Fact]
    public void A_name_that_does_not_resolve_is_reported_at_once_for_each_peer()
    {
        foreach (var peer in new[] { C, B })
        {
            Assert.Equal(
                $"Cannot reach {peer}: cannot resolve {peer.Host} (unknown)",
                _peers.Failed(peer, new UnresolvedHostException(peer.Host, "unknown")));
        }

        Assert.Equal(
            "cannot reach b@b.invalid:2: cannot resolve b.invalid (unknown); "
            + "cannot reach c@c.invalid:3: cannot resolve c.invalid (unknown)",
            _peers.Describe());
        _now += UnreachablePeers.Expiry;
        Assert.Null(_peers.Describe());
    }

    [Fact]
    public void A_timeout_is_reported_at_once() => Assert.Equal(
        "Cannot reach b@b.invalid:2: the connection attempt timed out",
        _peers.Failed(B, new OperationCanceledException()));

    /// <summary>Fails ten times a second for this long, and returns the log lines.</summary>
    private List<string> Fail(Member peer, long duration)
    {
        List<string> lines = [];
        for (var end = _now + duration; _now < end; _now += 100)
        {
            if (_peers.Failed(peer, new IOException("refused.")) is { } line) lines.Add(line);
        }

        return lines;
    }
}
