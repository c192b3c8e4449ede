using Akka.Actor;
using Akka.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Server.ActorApi;
using RecoverKV.Specs.ActorApi;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Fronts;

/// <summary>R16: with TLS, a client of the remote actor API is the user of its certificate.</summary>
[Collection(nameof(NodeWithUsers))]
public sealed class ActorApiUsersSpec(NodeWithUsers node) : ActorApiKit
{
    private readonly List<string> _log = [];

    [Fact]
    public async Task Each_client_has_the_rights_of_its_certificate()
    {
        await AddUserAsync(node.Root, "carol", KeyRange.Prefix("carol/"));
        await using var endpoint = await StartAsync();
        IActorRef StoreOf(string user) => Sys.ActorOf(
            RecoverKvStore.RemoteProps([endpoint.StorePath], node.TlsOf(user), ServingNode.Limit));
        var (carol, nobody, stranger) = (StoreOf("carol"), StoreOf(NodeWithUsers.Nobody), StoreOf("stranger"));

        await AskAsync<Written>(carol, new Put("carol/k", "v"));
        await RefusedAsync(carol, new Put(Private, "v"), FailureReason.PermissionDenied, "user 'carol'");
        await RefusedAsync(nobody, new Get("carol/k"), FailureReason.PermissionDenied, "user 'nobody'");
        Assert.Contains("'stranger'", (await AskAsync<NotApplied>(stranger, new Put("carol/k", "v"))).Message);
    }

    [Fact]
    public async Task The_setting_overrides_the_certificate()
    {
        await using var endpoint = await StartAsync(NodeWithUsers.Nobody);
        var props = RecoverKvStore.RemoteProps([endpoint.StorePath], node.TlsOf("dave"), ServingNode.Limit);
        await RefusedAsync(Sys.ActorOf(props), new Get(Private), FailureReason.PermissionDenied, "user 'nobody'");
    }

    [Fact]
    public async Task A_client_cannot_use_the_session_the_watch_or_the_address_of_another()
    {
        await AddUserAsync(node.Root, "alice", KeyRange.Prefix("alice/"), KeyRange.Prefix("both/"));
        await AddUserAsync(node.Root, "bob", KeyRange.Prefix("both/"));
        await using var endpoint = await StartAsync();
        var port = Ports.Next();
        using var ofAlice = SystemOf("alice", $"akka.remote.dot-netty.tcp.port = {port}");
        using var ofBob = SystemOf("bob", "");
        var (alice, bob) = (ofAlice.ActorSelection(endpoint.StorePath), ofBob.ActorSelection(endpoint.StorePath));
        var watcher = CreateTestProbe(ofAlice);
        alice.Tell(new Watch(KeyRange.Prefix("alice/")), watcher);
        await watcher.ExpectMsgAsync<WatchStarted>();
        Assert.Matches("/[0-9a-f]{32}/watch-[0-9a-f]{32}$", $"{watcher.LastSender.Path}");

        var session = (await AskAsync<SessionOpened>(alice, new OpenSession())).Session;
        var stolen = await AskAsync<OutcomeUnknown>(bob, new Put("both/k", "bob") { Session = session, Number = 1 });
        Assert.Equal(FailureReason.SessionExpired, stolen.Reason);

        // A message that names Alice's actor as its sender, or none, still has Bob's rights.
        var posed = ((ExtendedActorSystem)ofBob).Provider
            .ResolveActorRef(Akka.Serialization.Serialization.SerializedActorPath(watcher.Ref));
        Assert.Equal(port, posed.Path.Address.Port);
        bob.Tell(new Put("alice/k", "posed"), posed);
        bob.Tell(new Put("alice/k", "anonymous"), ActorRefs.NoSender);
        bob.Tell(new Put("both/posed", "v"), posed);
        bob.Tell(new Put("both/anonymous", "v"), ActorRefs.NoSender);
        await AskAsync<Written>(bob, new Put("both/last", "v"));
        Assert.Equal(3, (await node.Root.RangeAsync(KeyRange.Prefix("both/"))).Items.Count);
        await AskAsync<Written>(alice, new Put("alice/k", "alice"));
        Assert.Equal("alice", Assert.Single((await watcher.ExpectMsgAsync<WatchEvents>()).Events).Text);

        await ofAlice.Terminate();
        using var heir = SystemOf("bob", $"akka.remote.dot-netty.tcp.port = {port}");
        await AwaitAssertAsync(() =>
        {
            heir.ActorSelection(endpoint.StorePath).Tell(new Get("alice/k"));
            lock (_log) Assert.Contains(_log, line => line.Contains("is in use by another user"));
        });
    }

    private ActorSystem SystemOf(string user, string settings) => ActorSystem.Create(
        "app", RecoverKvStore.RemoteSetup(node.TlsOf(user), ConfigurationFactory.ParseString(settings)
            .WithFallback(ConfigOf())));

    private Task<ActorEndpoint> StartAsync(string user = "") => ActorEndpoint.StartAsync(
        node.Own($$"""actors { enabled = on, port = 0, user = "{{user}}" }"""), entry =>
        {
            lock (_log) _log.Add(entry.Message);
        });
}
