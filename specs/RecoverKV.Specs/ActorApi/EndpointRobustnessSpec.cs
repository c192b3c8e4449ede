using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Dispatch.SysMsg;
using Akka.TestKit.TestActors;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Serialization;
using RecoverKV.Client.Network;
using RecoverKV.Server.ActorApi;
using static RecoverKV.Specs.Network.AkkaFrames;
using Watch = RecoverKV.Client.Akka.Watch;

namespace RecoverKV.Specs.ActorApi;

/// <summary>Whatever arrives at the port of the actor API, the node and the API keep serving.</summary>
[Collection(nameof(ProcessWide))]
public sealed class EndpointRobustnessSpec : ActorApiKit, IAsyncLifetime
{
    private ServingNode _node = null!;
    private EndpointSystem _system = null!;
    private IActorRef _store = null!;

    private string Root => _node.Endpoint.StorePath[..^"/user/store".Length];

    public async Task InitializeAsync()
    {
        _node = await ServingNode.StartAsync();
        _store = await Sys.ActorSelection(_node.Endpoint.StorePath).ResolveOne(ServingNode.Limit);
        _system = await _node.Endpoint.SystemAsync();
    }

    async Task IAsyncLifetime.DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Orders_to_stop_suspend_or_deploy_actors_have_no_effect()
    {
        var subscriber = CreateTestProbe();
        _store.Tell(new Watch("watched"), subscriber);
        await subscriber.ExpectMsgAsync<WatchStarted>();
        var watch = subscriber.LastSender;
        string[] paths = ["/", "/user", "/user/store", "/system", "/system/endpointManager", "/system/remote-watcher"];
        var provider = ((ExtendedActorSystem)Sys).Provider;
        var targets = paths.Select(path => provider.ResolveActorRef(Root + path)).Append(_store).Append(watch)
            .Cast<IInternalActorRef>().ToList();
        foreach (var order in new object[] { Kill.Instance, PoisonPill.Instance, IntentionalRestart.Instance })
        {
            foreach (var path in paths.Concat(["/*", "/user/*", "/system/*", "/user/store/*", "/user/store/.."]))
                Sys.ActorSelection(Root + path).Tell(order, ActorRefs.NoSender);
            foreach (var target in targets) target.Tell(order, ActorRefs.NoSender);
        }

        foreach (var target in targets)
        {
            target.SendSystemMessage(new Terminate());
            target.SendSystemMessage(new Suspend());
            target.SendSystemMessage(new Recreate(new InvalidOperationException()));
            foreach (var other in targets)
            {
                target.SendSystemMessage(new Akka.Dispatch.SysMsg.Watch(other, target));
                target.SendSystemMessage(new DeathWatchNotification(other, true, false));
            }
        }

        Sys.ActorOf(
            Props.Create<BlackHoleActor>().WithDeploy(new Deploy(new RemoteScope(Address.Parse(Root)))), "guest");

        await AssertServingAsync("watched");
        await subscriber.ExpectMsgAsync<WatchEvents>();
        var deployed = _system.System.ActorSelection(
            $"/remote/akka.tcp/{provider.DefaultAddress.HostPort()}/user/guest");
        await Assert.ThrowsAsync<ActorNotFoundException>(() => deployed.ResolveOne(ServingNode.Limit));
    }

    [Fact]
    public async Task Messages_of_other_serializers_are_refused_without_being_deserialized()
    {
        object[] foreign =
            [new Tripwire(), "text", 5L, new byte[10], new Status.Success(new Tripwire()), new Written(1, 1)];
        var created = Tripwire.Created;
        foreach (var message in foreign)
        {
            await RefusedAsync(_store, message, FailureReason.Invalid, "not a request");
            await RefusedAsync(Sys.ActorSelection(_node.Endpoint.StorePath), message, FailureReason.Invalid);
        }

        await AskAsync<ActorIdentity>(_store, new Identify(foreign[0]));
        Assert.Equal(created, Tripwire.Created);
        await AssertServingAsync();
    }

    [Fact]
    public async Task An_oversized_message_is_dropped_and_its_connection_stays_open()
    {
        _store.Tell(new byte[20 << 20]);
        await AssertServingAsync();
        Assert.Contains("Dropped a message of", Assert.Single(_node.Log), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Malformed_frames_harm_nobody_else_and_log_one_clean_line()
    {
        var nested = Payload(Misc, "ID", []);
        var selection = Payload(Misc, "K", []);
        for (var i = 0; i < 200; i++) nested = Payload(Misc, "ID", Message(w => w.Bytes(1, nested)));
        for (var i = 0; i < 5000; i++) selection = Payload(Selections, "", Message(w => w.Bytes(1, selection)));
        var store = _node.Endpoint.StorePath;
        using var client = await ConnectAsync();
        var allocated = GC.GetTotalAllocatedBytes();
        await SendAsync(
            client,
            To(store, Payload(Misc, "\u001b[2J\nforged line", [])),
            To(store, Payload(9999, "x", [1, 2, 3])),
            To(store, Payload(0, "", [1])),
            To(store, Payload(StoreSerializer.Id, "Q", [255, 255, 255])),
            To(store, Payload(SystemMessages, "System.IO.FileInfo", [])),
            To(store, nested),
            // Akka would list the 20 million missing numbers. With a larger one it exhausts the memory.
            To(store, Payload(Misc, "K", []), sequence: 20_000_000),
            To(Root + "/", selection),
            To(store + string.Concat(Enumerable.Repeat("/a", 100_000)), Payload(Misc, "K", [])),
            To(Root + "/remote", Payload(3, "", [1])),
            To(store, Payload(StoreSerializer.Id, "Q", Encode(new Put("last", "frame")))));
        await Poll.UntilAsync(
            async () => (await AskAsync<ValueRead>(_store, new Get("last"))).Text == "frame", ServingNode.Limit);
        Assert.InRange(GC.GetTotalAllocatedBytes() - allocated, 0, 200 << 20);

        var random = new Random(55);
        for (var i = 0; i < 40; i++)
        {
            var garbage = new byte[random.Next(1, 2000)];
            random.NextBytes(garbage);
            using var stranger = await ConnectAsync(shakesHands: i % 2 == 0, claimedPort: 100 + i);
            if (i % 4 < 2) await SendAsync(stranger, garbage);
            else await stranger.SendAsync(garbage);
        }

        await AssertServingAsync();
        Assert.InRange(_node.Log.Count, 1, 3);
        Assert.Contains(@"'\x1b[2J\nforged line'", _node.Log.First(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Damaged_handshakes_and_envelopes_harm_nobody_else()
    {
        var random = new Random(55);
        byte[] Damaged(byte[] frame)
        {
            var copy = frame.ToArray();
            copy[random.Next(copy.Length)] = (byte)random.Next(128);
            return copy;
        }

        for (var port = 1; port <= 300; port++)
        {
            var handshake = Instruction(AssociateCommand, Handshake("127.0.0.1", port, protocol: "tcp"));
            var get = To(_node.Endpoint.StorePath, Payload(StoreSerializer.Id, "Q", Encode(new Get("k"))), port);
            using var client = await ConnectAsync(shakesHands: false);
            await SendAsync(client, port % 2 == 0 ? Damaged(handshake) : handshake, Damaged(get), Damaged(get), get);
            // The node answers the handshake, or closes the connection.
            await Xunit.Record.ExceptionAsync(() => client.ReceiveAsync(new byte[1]).WaitAsync(ServingNode.Limit));
        }

        await AssertServingAsync();
    }

    [Fact]
    public async Task A_path_that_is_no_actor_path_is_a_warning_about_its_client()
    {
        using var client = await ConnectAsync();

        await SendAsync(client, To("no path", Payload(StoreSerializer.Id, "Q", Encode(new Get("k")))));

        await Poll.UntilAsync(() => Task.FromResult(!_node.Log.IsEmpty), ServingNode.Limit);
        Assert.Contains("malformed envelope", _node.Log.First(), StringComparison.Ordinal);
        await AssertServingAsync();
    }

    [Fact]
    public async Task The_node_never_connects_to_a_sender_and_closes_a_client_that_reads_nothing()
    {
        using var claimed = new TcpListener(IPAddress.Loopback, 0);
        claimed.Start();
        var port = ((IPEndPoint)claimed.LocalEndpoint).Port;
        await AskAsync<Written>(_store, new Put("k", new byte[16_000]));
        var get = To(
            _node.Endpoint.StorePath, Payload(StoreSerializer.Id, "Q", Encode(new Get("k"))), senderPort: port);
        using var client = await ConnectAsync(claimedPort: port);
        await SendAsync(client, [.. Enumerable.Repeat(get, 5000)]);
        await AwaitAssertAsync(
            () => Assert.Contains("not reading", string.Join('\n', _node.Log), StringComparison.Ordinal),
            ServingNode.Limit);
        await AssertServingAsync();
        Assert.False(claimed.Pending());
    }

    [Fact]
    public async Task After_a_broken_connection_the_subscriber_is_told_and_death_watch_still_works()
    {
        for (var round = 0; round < 3; round++)
        {
            var (subscriber, observer) = (CreateTestProbe(), CreateTestProbe());
            _store.Tell(new Watch("k"), subscriber);
            await subscriber.ExpectMsgAsync<WatchStarted>();
            await observer.WatchAsync(subscriber.LastSender);
            await AskAsync<ValueRead>(_store, new Get("k"));

            _system.Connections.Close(((ExtendedActorSystem)Sys).Provider.DefaultAddress);
            var ended = await subscriber.ExpectMsgAsync<NotApplied>();
            Assert.Contains("connection was interrupted", ended.Message, StringComparison.Ordinal);
            await observer.ExpectTerminatedAsync(subscriber.LastSender);
        }

        await AssertServingAsync();
    }

    [Fact]
    public async Task A_watch_ends_when_the_actor_system_of_its_subscriber_disappears()
    {
        await using var node = await ServingNode.StartAsync("actors.max-watches = 1");
        var other = ActorSystem.Create("other", ConfigOf());
        var subscriber = CreateTestProbe(other);
        other.ActorSelection(node.Endpoint.StorePath).Tell(new Watch("k"), subscriber);
        await subscriber.ExpectMsgAsync<WatchStarted>(ServingNode.Limit);
        var store = Sys.ActorSelection(node.Endpoint.StorePath);
        await RefusedAsync(store, new Watch("k"), FailureReason.Busy);

        // Without a word to the node, as if its process had been killed.
        (await node.Endpoint.SystemAsync()).Connections.Close(((ExtendedActorSystem)other).Provider.DefaultAddress);
        await other.Terminate();
        await Poll.UntilAsync(
            async () => await AskAsync<StoreReply>(store, new Watch("k")) is WatchStarted, ServingNode.Limit);
    }

    [Fact]
    public async Task If_the_actor_system_of_the_endpoint_ends_the_next_client_starts_another()
    {
        await CoordinatedShutdown.Get(_system.System).Run(CoordinatedShutdown.UnknownReason.Instance);
        var store = Sys.ActorSelection(_node.Endpoint.StorePath);
        await ReconnectAsync(store);
        await AskAsync<Written>(store, new Put("k", "v"));
        Assert.False(_node.Node.Completion.IsCompleted);
    }

    /// <summary>A frame with a message, from an actor of the client that claims this port.</summary>
    private static byte[] To(string path, byte[] payload, int senderPort = 1, long sequence = -1)
    {
        var sender = Message(
            w => w.Bytes(4, Message(r => r.String(1, $"akka.tcp://recoverkv@127.0.0.1:{senderPort}/user/x"))));
        // Field 5 is the sequence number of a system message, or -1.
        byte[] envelope = [.. Envelope(path, payload), .. sender, 5 << 3 | 1, .. BitConverter.GetBytes(sequence)];
        return Message(frame => frame.Bytes(1, Message(container => container.Bytes(2, envelope))));
    }

    private byte[] Encode(StoreRequest request) => Sys.Serialization.Serialize(request);

    /// <summary>The same store actor answers at once over the same connection, and the node has not stopped.</summary>
    private async Task AssertServingAsync(string key = "serving")
    {
        await AskAsync<Written>(_store, new Put(key, "v"));
        Assert.Same(_system, await _node.Endpoint.SystemAsync());
        Assert.False(_node.Node.Completion.IsCompleted);
    }

    private async Task<Socket> ConnectAsync(bool shakesHands = true, int claimedPort = 1)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, _node.Endpoint.Port);
        var handshake = Instruction(AssociateCommand, Handshake("127.0.0.1", claimedPort, protocol: "tcp"));
        if (shakesHands) await SendAsync(socket, handshake);
        return socket;
    }

    private static async Task SendAsync(Socket socket, params byte[][] frames)
    {
        var writer = new FrameWriter(int.MaxValue / 2);
        foreach (var frame in frames) writer.TryAdd(frame);
        while (writer.TryTake(out var bytes)) await socket.SendAsync(bytes);
    }

    /// <summary>Counts its instances. Akka's JSON serializer would create one on the node.</summary>
    public sealed class Tripwire
    {
        private static int _created;

        public Tripwire() => Interlocked.Increment(ref _created);

        public static int Created => _created;
    }
}
