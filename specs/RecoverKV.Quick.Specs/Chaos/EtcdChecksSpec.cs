using Grpc.Core;
using RecoverKV.Chaos.Etcd;
using RecoverKV.Chaos.History;
using RecoverKV.Server.Etcd;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Specs.Chaos;

/// <summary>The checks of a chaos history find faults in operations of etcd's API, which have no uids.</summary>
public sealed class EtcdChecksSpec
{
    private static HistoryEntry Call(long at, ActionKind kind, int key, long revision, long value = 0, long seen = 0) =>
        new(1, at, at + 5, Outcome.Applied, 0, [new KeyAction(kind, key, value, null, seen)], [0], revision, true);

    private static readonly HistoryEntry Put = Call(0, ActionKind.Put, 1, revision: 2, value: 100);

    [Theory]
    [InlineData(ActionKind.Get, 2, 0)]
    [InlineData(ActionKind.Get, 1, 1)]
    [InlineData(ActionKind.Put, 3, 0)]
    [InlineData(ActionKind.Put, 2, 1)]
    public void A_revision_that_is_too_old_is_found_across_keys(ActionKind kind, long revision, int violations) =>
        Assert.Equal(violations, HistoryChecks.Check([Put, Call(10, kind, 2, revision, value: 200)]).Wrong.Count);

    [Fact]
    public void The_value_of_a_put_that_was_reported_as_not_applied_must_not_be_seen() =>
        Assert.NotEmpty(HistoryChecks.Check([Put, Call(10, ActionKind.Get, 1, revision: 3, seen: 101)]).Wrong);

    [Fact]
    public void A_dump_shows_a_lost_write()
    {
        HistoryEntry[] history = [Put with { Uid = 7, IsEtcd = false }, Call(10, ActionKind.Put, 1, 3, 101, 100)];
        Assert.Empty(Dump.Missing(history, new Dictionary<int, long> { [1] = 101 }));
        Assert.Single(Dump.Missing(history, new Dictionary<int, long> { [1] = 100 }));
    }

    [Fact]
    public void A_run_fails_unless_a_write_and_a_read_succeeded()
    {
        var get = Call(10, ActionKind.Get, 1, revision: 2, seen: 100);
        Assert.Empty(EtcdUse.Of([Put, get]).Lacks);
        Assert.Single(EtcdUse.Of([Put with { Outcome = Outcome.Unknown }, get]).Lacks);
        Assert.Single(EtcdUse.Of([Put, get with { IsEtcd = false }]).Lacks);
    }

    [Fact]
    public void Only_clean_errors_and_unopened_connections_count_as_not_applied()
    {
        static Status Failure(HttpRequestError error) =>
            new(StatusCode.Unavailable, "", new HttpRequestException(error));
        Assert.All(
            [EtcdErrors.NoLeader.Status, EtcdErrors.NoSpace.Status, Failure(HttpRequestError.ConnectionError)],
            status => Assert.True(EtcdLoadClient.IsNotApplied(status)));
        Assert.All(
            [EtcdErrors.TimedOut.Status, new(StatusCode.DeadlineExceeded, ""), Failure(HttpRequestError.ResponseEnded)],
            status => Assert.False(EtcdLoadClient.IsNotApplied(status)));
    }
}
