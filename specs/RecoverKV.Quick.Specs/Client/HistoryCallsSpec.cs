using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

public sealed class HistoryCallsSpec
{
    [Fact]
    public async Task A_node_that_ignores_the_query_is_named()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        cluster.Intercept = (_, message, reply) =>
        {
            if (message is ScanRequest scan) reply(cluster.Scan(scan with { History = null }));
            return message is ScanRequest;
        };

        var refusal = await Assert.ThrowsAsync<NotDoneException>(() => client.GetHistoryAsync(new()));

        Assert.EndsWith("node n1 must be upgraded.", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_expiry_is_shown_as_such_and_an_unknown_time_is_not_guessed()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var grant = Own(new GrantLease(7, 1000));
        await client.PutAsync("k", "v", new PutOptions { Lease = 7 });
        Own(new EndLeases([(7, grant.Uid)]));

        var entries = (await client.GetHistoryAsync(new())).Entries;

        Assert.Equal(
            [(ChangeCause.LeaseExpired, ChangeAuthor.Node), (ChangeCause.Request, ChangeAuthor.NoLogin)],
            entries.Select(entry => (entry.Cause, entry.Author)));
        Assert.All(entries, entry => Assert.Null(entry.Time));
        Assert.Equal(7, (await client.GetChangesAsync(KeyRange.All, 3).SingleAsync()).Before!.Lease);
        await Assert.ThrowsAsync<RevisionUnknownException>(
            () => client.GetRevisionAtAsync(KeyRange.All, DateTimeOffset.UtcNow));

        WriteAnswer Own(Command command) =>
            cluster.Write(WriteRequestCodec.Create(Actors.State.KeyValueState.OfSequencer, 1, 0, [], command: command));
    }
}
