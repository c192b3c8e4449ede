using RecoverKV.Actors.Access;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Access;

/// <summary>Tokens between nodes whose wall clocks disagree, or are set while they run.</summary>
public sealed class TokenClockSpec
{
    private const int Minute = 60, Decades = 50 * 365 * 24 * 60 * Minute;
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);
    private static readonly Guid Cluster = Guid.NewGuid();

    private static readonly UserEntry Ann =
        new(2, "ann", PasswordHash.Create("secret", PasswordHash.MinIterations), 2, []);

    private readonly List<Node> _nodes = [];
    private long _seconds, _epoch = 1, _round;

    [Theory]
    [InlineData(-10 * Minute)]
    [InlineData(10 * Minute)]
    [InlineData(-Decades)]
    public void A_token_has_its_lifetime_whichever_clock_is_wrong(int offset)
    {
        Node[] right = [Start(0), Start(0)], wrong = [Start(offset), Start(offset)];
        Run(1);
        var (fromRight, fromWrong) = (right[0].Issue(), wrong[0].Issue());
        Run(290);
        Assert.True(right[0].Accepts(fromWrong));
        Assert.True(wrong[0].Accepts(fromRight));
        Run(20);
        Assert.False(right[1].Accepts(fromWrong));
        Assert.False(wrong[1].Accepts(fromRight));
    }

    [Fact]
    public void Setting_the_clock_neither_ends_nor_extends_a_token()
    {
        var node = Start(-Decades);
        Run(1);
        var used = node.Issue();
        Assert.True(node.Accepts(used));
        Run(1);
        var unused = node.Issue();

        node.Offset = 0;
        Assert.True(node.Accepts(used));
        Assert.True(node.Accepts(unused));
        node.Offset = -60 * Minute;
        Run(310);
        Assert.False(node.Accepts(used));
    }

    [Fact]
    public void A_token_outlasts_an_election_and_then_expires()
    {
        var (issuer, early, late) = (Start(-10 * Minute), Start(0), Start(-20 * Minute));
        Run(100);
        var token = issuer.Issue();
        (_epoch, _round) = (2, 0);
        Run(290);
        Assert.True(early.Accepts(token));
        Run(20);
        Assert.False(late.Accepts(token));
    }

    [Fact]
    public void A_node_that_started_after_the_login_goes_by_the_wall_clock()
    {
        var issuer = Start(0);
        Run(1);
        var token = issuer.Issue();
        Run(10);
        var (agreeing, unset, behind) = (Start(0), Start(-Decades), Start(-10 * Minute));
        Run(1);
        Assert.True(agreeing.Accepts(token));
        Assert.False(unset.Accepts(token));
        Run(300);
        Assert.False(behind.Accepts(token));
    }

    private Node Start(int offset)
    {
        _nodes.Add(new Node(this) { Offset = offset });
        return _nodes[^1];
    }

    // One heartbeat a second.
    private void Run(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            (_seconds, _round) = (_seconds + 1, _round + 1);
            foreach (var node in _nodes) node.Tokens.Heartbeats.Record(Cluster, _epoch, _round);
        }
    }

    private sealed class Node(TokenClockSpec spec) : TimeProvider
    {
        public long Offset { get; set; }

        public Tokens Tokens => field ??= new Tokens(Lifetime, this);

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => spec._seconds;

        public override DateTimeOffset GetUtcNow() =>
            DateTimeOffset.FromUnixTimeSeconds(Decades + Offset + spec._seconds);

        public string Issue() => Tokens.Issue(Ann).Reply.Token;

        public bool Accepts(string token) => Tokens.Verify(token, AccessState.Empty.With(Ann)) is not null;
    }
}
