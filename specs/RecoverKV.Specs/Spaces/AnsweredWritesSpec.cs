using System.Net;
using Akka.Actor;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Spaces.Fronts;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Spaces;

/// <summary>A serializable read sees the writes that its node has answered, from whichever replica.</summary>
public sealed class AnsweredWritesSpec
{
    private static readonly RangeRequest Read = new() { Key = EtcdClient.B("k"), Serializable = true };
    private readonly AnsweredWrites _writes = new("self");

    [Theory]
    [Trait(Tier.Name, Tier.Slow)]
    [InlineData("a")]
    [InlineData(SpaceName.Default)]
    public async Task A_spare_refuses_reads_while_only_a_lagging_replica_is_left(string space)
    {
        await using var pool = await TestPool.StartAsync(3);
        var port = Ports.Next(4);
        await pool.CreateAsync("a", 3, port);
        await pool.AddSpareAsync();
        await Poll.UntilAsync(() => pool["node4"].Server.Spaces.Host.ForwardsDefault);
        using var etcd = new EtcdClient(space == "a" ? port + 3 : pool["node4"].Settings.Etcd.Port);
        await Poll.UntilAsync(async () => await Record.ExceptionAsync(() => etcd.PutAsync("k", "old")), e => e is null);
        var status = await etcd.StatusAsync();
        var slow = pool.Nodes.First(
            node => Backend.MemberId(node.Name) is var id && id != status.Leader && id != status.Header.MemberId);
        var others = pool.Nodes[..3].FindAll(node => node != slow);
        var replica = slow.Server.Spaces.Host.All.Single(hosted => hosted.Record.Name == space);
        var journal = (IInternalActorRef)await replica.Node.System
            .ActorSelection("/system/akka.persistence.journal.sql").ResolveOne(Poll.Limit);
        journal.Suspend();
        // A mailbox that is running may still take one message.
        await etcd.PutAsync("k", "old");
        var revision = await etcd.PutAsync("k", "new");

        await Task.WhenAll(others.Select(node => node.KillAsync()));
        Assert.InRange((await Poll.UntilAsync(replica.StatusAsync, s => s is not null))!.Revision, 0, revision - 1);
        // The first call may only find the connection broken.
        await Record.ExceptionAsync(etcd.StatusAsync);
        await Task.WhenAll(
            AssertRefusedAsync(etcd.RangeAsync(Read)),
            AssertRefusedAsync(etcd.TxnAsync(new RequestOp { RequestRange = Read })), AssertJsonRefusedAsync());

        journal.Resume();
        await Task.WhenAll(others.Select(node => node.StartAsync()));
        await etcd.WaitUntilReadyAsync();
        Assert.Equal(EtcdClient.B("new"), Assert.Single((await etcd.RangeAsync(Read)).Kvs).Value);

        async Task AssertJsonRefusedAsync()
        {
            using var response = await etcd.Http.PostAsync(
                "/v3beta/kv/Range/", new StringContent("""{"key": "aw==", "serializable": true}"""));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        }
    }

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_spare_that_becomes_a_member_never_reads_its_empty_replica()
    {
        await using var pool = await TestPool.StartAsync(1, spares: 1);
        await pool.CreateAsync("a", 1);
        var spare = pool["node2"];
        await Poll.UntilAsync(() => spare.Server.Spaces.Host.ForwardsDefault);
        using var etcd = new EtcdClient(spare.Settings.Etcd.Port);
        for (var i = 0; i < 20; i++) await etcd.PutAsync("ballast", new string('x', 500_000));
        await etcd.PutAsync("k");

        var adding = pool.Admin.AddMemberAsync(spare.Name, spare.Server.Endpoint);
        for (var clock = System.Diagnostics.Stopwatch.StartNew(); !spare.Server.Spaces.Host.DefaultSpace.IsMember;)
        {
            Assert.True(clock.Elapsed < Poll.Limit);
            var reading = etcd.RangeAsync(Read);
            if (await Record.ExceptionAsync(() => reading) is null) Assert.Single((await reading).Kvs);
            else await AssertRefusedAsync(reading);
        }

        await adding;
        await etcd.WaitUntilReadyAsync();
        Assert.Single((await etcd.RangeAsync(Read)).Kvs);
    }

    [Fact]
    public async Task Only_a_change_of_the_replica_needs_a_quorum()
    {
        Assert.True(await AreAtAsync("self", hasQuorum: false));
        Assert.False(await AreAtAsync("other", hasQuorum: false));
        Assert.True(await AreAtAsync("other", hasQuorum: true));
        _writes.Responding("other");
        Assert.True(await AreAtAsync("other", hasQuorum: false));
        Assert.False(await AreAtAsync("self", hasQuorum: false));
    }

    [Fact]
    public async Task A_late_response_of_the_previous_replica_outdates_a_check_that_has_begun()
    {
        var read = new TaskCompletionSource<bool>();
        var check = _writes.AreAtAsync("other", () => read.Task);
        _writes.Responding("self");
        read.SetResult(true);
        Assert.True(await check);
        Assert.False(await AreAtAsync("other", hasQuorum: false));
    }

    private static async Task AssertRefusedAsync<T>(Task<T> call) => Assert.Equal(
        StatusCode.Unavailable,
        (await Assert.ThrowsAsync<RpcException>(async () => Assert.Fail($"It returned {await call}."))).StatusCode);

    private Task<bool> AreAtAsync(string node, bool hasQuorum) =>
        _writes.AreAtAsync(node, () => Task.FromResult(hasQuorum));
}
