using Akka.Actor;
using Akka.Event;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.ActorApi;

/// <summary>What an application is told when it and a node do not fit together.</summary>
public sealed class ConnectionErrorsSpec : ActorApiKit
{
    [Fact]
    public async Task A_wrong_certificate_or_address_is_named_at_once_and_has_its_own_reason()
    {
        using TestCertificates certificates = new("a"), others = new("a");
        await using var node = await ServingNode.StartAsync(certificates.Settings("a"));
        var (own, foreign) = (certificates.Own.ClientOptions("client"), others.Own.ClientOptions("client"));
        var path = node.Endpoint.StorePath;

        await RejectedAsync(path, own with { Authority = foreign.Authority }, "it is not trusted: its certificate (a)");
        await RejectedAsync(
            path, foreign with { Authority = own.Authority }, "the node refuses this client: its certificate (client)");
        await RejectedAsync(path.Replace(".ssl", ""), null, "the node refuses this client: it does not use TLS");

        var logging = ConfigOf("akka.loglevel = ERROR");
        using var system = ActorSystem.Create("app", RecoverKvStore.RemoteSetup(foreign, logging));
        system.EventStream.Subscribe(TestActor, typeof(Error));
        system.ActorSelection(path).Tell(new Get("k"));
        await FishForMessageAsync<Error>(error => $"{error.Message}".Contains("it is not trusted"));
    }

    [Fact]
    public async Task Another_spelling_of_the_host_is_named()
    {
        await using var node = await ServingNode.StartAsync("actors.public-host = localhost");
        await RejectedAsync(
            node.Endpoint.StorePath.Replace("localhost", "127.0.0.1"), null,
            $"the node's address is localhost:{node.Endpoint.Port}");
    }

    [Fact]
    public async Task The_native_port_is_not_taken_for_a_silent_node()
    {
        await using var node = await ServingNode.StartAsync();
        var store = Sys.ActorOf(RecoverKvStore.RemoteProps(
            [$"akka.tcp://recoverkv@{node.Contact}/user/store"], null, TimeSpan.FromSeconds(1)));
        await AwaitAssertAsync(
            async () => Assert.Matches("the (actor )?port", (await AskAsync<NotApplied>(store, new Get("k"))).Message));
    }

    [Theory]
    [InlineData("kv1:14071", "expected akka.tcp://recoverkv@HOST:PORT/user/store")]
    [InlineData("akka.ssl.tcp://recoverkv@kv1:14071/user/store", "without TLS")]
    [InlineData("akka.tcp://recoverkv@kv1:14071", "/user/spaces/NAME")]
    [InlineData("akka.tcp://recoverkv@kv1:14071/user/spaces/other", "the same key space")]
    public void A_malformed_address_is_refused(string address, string why) => Assert.Contains(
        why,
        Assert.Throws<ArgumentException>(
            () => RecoverKvStore.RemoteProps(["akka.tcp://recoverkv@kv2:14071/user/store", address])).Message);

    [Fact]
    public async Task Akka_s_own_transport_still_reaches_a_node_and_the_raised_frame_size_is_logged()
    {
        await using var node = await ServingNode.StartAsync();
        var own = Akka.Configuration.ConfigurationFactory.ParseString("""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            akka.stdout-loglevel = OFF
            akka.loggers = []
            """);
        using var system = ActorSystem.Create("app", own.WithFallback(RecoverKvStore.SerializerConfig));
        await AskAsync<Written>(system.ActorSelection(node.Endpoint.StorePath), new Put("k", new byte[1 << 20]));

        system.EventStream.Subscribe(TestActor, typeof(Warning));
        _ = new StoreSerializer((ExtendedActorSystem)system);
        var warning = await ExpectMsgAsync<Warning>();
        Assert.Contains("has raised akka.remote.dot-netty.tcp.maximum-frame-size", $"{warning.Message}");
    }

    [Fact]
    public async Task An_application_that_names_its_own_port_is_reached_there_with_TLS()
    {
        using TestCertificates certificates = new("a");
        var (tls, port) = (certificates.Own.ClientOptions("a"), Ports.Next());
        using var server = ActorSystem.Create(
            "own", RecoverKvStore.RemoteSetup(tls, ConfigOf($"akka.remote.dot-netty.tcp.port = {port}")));
        using var client = ActorSystem.Create("own", RecoverKvStore.RemoteSetup(tls, ConfigOf()));
        server.ActorOf(Akka.TestKit.TestActors.SimpleEchoActor.Props(), "echo");

        var echo = client.ActorSelection($"akka.ssl.tcp://own@127.0.0.1:{port}/user/echo");
        Assert.Equal("hello", await AskAsync<string>(echo, "hello"));
    }

    // The deadline is longer than the spec waits.
    private Task RejectedAsync(string path, TlsOptions? tls, string why) => RefusedAsync(
        Sys.ActorOf(RecoverKvStore.RemoteProps([path], tls, TimeSpan.FromHours(1))), new Put("k", "v"),
        FailureReason.ConnectionRejected, why);
}
