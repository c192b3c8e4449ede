using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Etcd;

namespace RecoverKV.Specs.Chaos;

/// <summary>The check that a node never answers with a revision that it has not applied.</summary>
public sealed class ReadBackCheckSpec
{
    private const long Second = 1_000_000_000;

    private static readonly ReadBack Good = new(1, null, "KV/Put", 0, 1, Answered: 7, Found: 7);
    private static readonly ReadBack Older = Good with { Call = 100 * Second, Return = 102 * Second, Found = 6 };

    [Fact]
    public void A_read_may_be_newer_than_the_response_before_it() =>
        Assert.Empty(ReadBackCheck.Of([Good, Good with { Found = 8 }], []).Violations);

    [Theory]
    [InlineData(6, "revision 6")]
    [InlineData(0, "\"future revision\"")]
    public void An_older_read_is_found(long found, string text) => Assert.Equal(
        $"node1 answered KV/Put with revision 7, and then a serializable read with {text}",
        Assert.Single(ReadBackCheck.Of([Older with { Found = found }], []).Violations));

    [Theory]
    [InlineData(1, 99, false)]
    [InlineData(1, 101, true)]
    [InlineData(1, 103, false)]
    [InlineData(2, 101, false)]
    public void Only_a_new_process_of_that_node_between_the_call_and_the_read_exempts_it(
        int node, long second, bool isExempt) => AssertExempt(isExempt, Restart.OfProcess(node, second * Second));

    [Theory]
    [InlineData(99, false)]
    [InlineData(101, true)]
    [InlineData(111, true)]
    [InlineData(113, false)]
    public void A_restart_within_the_process_may_be_logged_late(long second, bool isExempt) =>
        AssertExempt(isExempt, Restart.Logged(1, second * Second));

    [Fact]
    public void A_run_fails_if_every_read_is_exempt() =>
        Assert.Single(ReadBackCheck.Of([Good], [Restart.OfProcess(1, 0)]).Violations);

    private static void AssertExempt(bool isExempt, Restart restart)
    {
        var check = ReadBackCheck.Of([Good, Older], [restart]);
        Assert.Equal(isExempt ? (1, 0) : (0, 1), (check.Exempt, check.Violations.Count()));
    }
}
