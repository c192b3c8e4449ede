using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.ActorApi;
using RecoverKV.Specs.ActorApi;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Fronts;

/// <summary>R16: the remote actor API acts as the user in <c>recoverkv.actors.user</c>.</summary>
[Collection(nameof(NodeWithUsers))]
public sealed class ActorApiAccessSpec(NodeWithUsers node) : ActorApiKit
{
    /// <summary>A request of each type, and whether any user may send it. No request is open to everybody.</summary>
    private (StoreRequest Request, bool NeedsPermission)[] Rules =>
    [
        (new OpenSession(), false),
        (new LeaseGrant(TimeSpan.FromSeconds(5)), false),
        (new Get(Private), true),
        (new GetRange(KeyRange.All), true),
        (new Put(Private, "changed"), true),
        (new Delete(Private), true),
        (new CompareAndSet(Private, "changed", 0), true),
        (new Transact([], [Operation.Delete(Private)], []), true),
        (new LeaseKeepAlive(node.Lease), true),
        (new LeaseTimeToLive(node.Lease), true),
        (new LeaseRevoke(node.Lease), true),
        (new Watch(KeyRange.All), true),
    ];

    [Fact]
    public void Every_request_type_has_a_rule() => Assert.Equal(
        typeof(StoreRequest).Assembly.GetTypes()
            // The first is answered with Invalid, and the second with what a node's status tells everybody.
            .Where(type => type.IsSubclassOf(typeof(StoreRequest)) && !type.IsAbstract)
            .Except([typeof(UnreadableRequest), typeof(NodeProbe)]).Select(type => type.Name).Order(),
        Rules.Select(rule => rule.Request.GetType().Name).Order());

    [Fact]
    public async Task Without_the_setting_every_request_is_refused_with_its_name()
    {
        await using var endpoint = await StartAsync("");
        var store = Sys.ActorSelection(endpoint.StorePath);
        foreach (var (request, _) in Rules)
            await RefusedAsync(store, request, FailureReason.Unauthenticated, "recoverkv.actors.user is not set");
    }

    [Fact]
    public async Task A_user_without_permissions_is_refused_whatever_needs_one()
    {
        await using var endpoint = await StartAsync(Nobody);
        var store = Sys.ActorSelection(endpoint.StorePath);
        foreach (var (request, needsPermission) in Rules)
        {
            if (needsPermission) await RefusedAsync(store, request, FailureReason.PermissionDenied, "user 'nobody'");
            else Assert.IsNotAssignableFrom<StoreFailure>(await AskAsync<StoreReply>(store, request));
        }

        Assert.Equal("v"u8.ToArray(), (await node.Root.GetAsync(Private)).Version!.Value.ToArray());
    }

    [Fact]
    public async Task A_user_has_its_permissions_until_they_are_revoked()
    {
        await AddUserAsync(node.Root, "actors", KeyRange.Prefix("actors/"));
        await using var endpoint = await StartAsync("actors");
        var store = Sys.ActorSelection(endpoint.StorePath);
        var session = (await AskAsync<SessionOpened>(store, new OpenSession())).Session;
        var put = new Put("actors/k", "v") { Session = session, Number = 1 };
        await AskAsync<Written>(store, put);
        store.Tell(new Watch(KeyRange.Prefix("actors/")), TestActor);
        await ExpectMsgAsync<WatchStarted>();

        await node.Root.RevokeRoleAsync("actors", "actors");

        var end = await FishForMessageAsync<StoreReply>(reply => reply is not WatchEvents);
        Assert.Equal(FailureReason.PermissionDenied, Assert.IsType<NotApplied>(end).Reason);
        await RefusedAsync(store, new Get("actors/k"), FailureReason.PermissionDenied);
        // The write was applied, so its retry must not report a refusal.
        Assert.IsNotType<NotApplied>(await AskAsync<StoreReply>(store, put));
    }

    private Task<ActorEndpoint> StartAsync(string user) => ActorEndpoint.StartAsync(
        node.Own($$"""actors { enabled = on, port = 0, tls = off, user = "{{user}}" }"""), _ => { });
}
