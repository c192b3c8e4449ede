using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

public sealed class HistoryCallsSpec
{
    [Fact]
    public async Task Older_nodes_are_passed_over_and_named_if_there_is_no_other()
    {
        await using var cluster = new FakeCluster(3);
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");
        string? upgraded = null;
        cluster.Intercept = (node, message, reply) =>
        {
            if (node.Id == upgraded || message is not ScanRequest scan) return false;
            reply(cluster.Scan(scan with { History = null }));
            return true;
        };

        var refusal = await Assert.ThrowsAsync<NotDoneException>(() => client.GetHistoryAsync(new()));

        Assert.Equal("Reading the key history needs a node newer than 0.5.0; upgrade n1, n2, n3.", refusal.Message);
        foreach (var node in cluster.Nodes)
        {
            upgraded = node.Id;
            Assert.Equal(2, Assert.Single((await client.GetHistoryAsync(new())).Entries).Revision);
            Assert.Equal("v", (await client.GetChangesAsync(KeyRange.All, 2).SingleAsync()).After!.Text);
        }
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
