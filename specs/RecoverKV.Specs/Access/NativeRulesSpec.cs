using System.Net;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using RecoverKV.Actors;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Requests;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Access;

/// <summary>Every request of the native protocol has an access rule, and a node with authentication enabled follows
/// it.</summary>
public sealed class NativeRulesSpec(NativeRulesSpec.SecuredNode node) : IClassFixture<NativeRulesSpec.SecuredNode>
{
    private static readonly Type[] Replies =
    [
        typeof(ReadReplies), typeof(WriteReplies), typeof(ScanReply), typeof(WatchReplies), typeof(LeaseReply),
        typeof(ClusterView), typeof(NodeStatus), typeof(BackupPart), typeof(AdminReply), typeof(MembershipReply),
        typeof(AccessReply), typeof(LoginReply), typeof(Unsupported), typeof(PoolReply),
    ];

    private static readonly Type[] Open =
    [
        typeof(ClusterViewRequest), typeof(NodeStatusRequest), typeof(LoginRequest), typeof(CancelWatch),
        typeof(UnknownMessage),
    ];

    // What a user without permissions may not ask.
    private static readonly IClientMessage[] Protected =
    [
        Write([new WriteOperation(OperationKind.Put, "k", default)], null),
        .. Commands.Select(command => Write([], command)),
        .. Enum.GetValues<ReadConsistency>().Select(consistency => new ReadBatch(consistency, [new Read(1, ["k"])])),
        new ScanRequest(1, ReadConsistency.Stale, default, 1, Query: new RangeQuery { CountOnly = true }),
        new WatchRequest(1, KeyRange.Only("k")),
        new WatchRequest(1, KeyRange.All, From: 1),
        new LeaseRequest(1, LeaseQuestion.KeepAlive, [7]),
        new LeaseRequest(1, LeaseQuestion.Show, [7]),
        .. Enum.GetValues<MembershipAction>()[1..].Select(action => new MembershipRequest(1, action) { Node = "a" }),
        .. Enum.GetValues<AccessQuestion>()[1..].Select(question => new AccessRequest(1, question, "root")),
        new BackupRequest(1, -1, default), new CheckpointNode(1), new StopNode(1, true),
        new PartitionNode(1, true, [], false),
    ];

    private static Command[] Commands =>
    [
        new Transaction([], [new TransactionOperation.Put("k", default)], []), new RevokeLease(7), new Compact(1),
        new ChangeAccess(AccessAction.Disable),
    ];

    [Fact]
    public void Every_request_type_has_a_rule_and_is_tried_here()
    {
        // The gateway unwraps these two, and the requests in them have the rules.
        var requests = Subtypes<IClientMessage>().Except([.. Replies, typeof(Forwarded), typeof(ForwardedWrites)])
            .ToList();
        Assert.All(
            requests, type => Assert.NotEqual(Requirement.Unknown, Blank<IClientMessage>(type).Needs()));
        // That one needs a whole server, so SpaceIsolationSpec tries it.
        Assert.Equal([typeof(PoolRequest)], requests.Except(Open).Except(Protected.Select(r => r.GetType())));
        Assert.All(Replies, type => Assert.Equal(Requirement.Unknown, Blank<IClientMessage>(type).Needs()));
    }

    [Fact]
    public void Erasing_needs_more_than_the_right_to_take_backups()
    {
        Assert.Equal(Requirement.Backup, new CheckpointNode(1, CheckpointPurpose.Backup).Needs());
        Assert.Equal(Requirement.Root, new CheckpointNode(1, CheckpointPurpose.Erase).Needs());
    }

    [Fact]
    public void Every_command_has_a_rule_or_is_the_sequencers_own()
    {
        var own = Subtypes<Command>().Where(type => Blank<Command>(type).Needs() == Requirement.Unknown);
        Assert.Equal([typeof(AdvanceLeaseClock), typeof(EndLeases)], own.OrderBy(type => type.Name));
        Assert.Equal(
            [typeof(GrantLease)], Subtypes<Command>().Except(own).Except(Commands.Select(c => c.GetType())));
        Assert.Equal(
            ["Delete", "Nested", "Put", "Read"], Subtypes<TransactionOperation>().Select(type => type.Name).Order());
    }

    [Theory]
    [InlineData("")]
    [InlineData("ann")]
    public async Task Every_protected_request_is_refused_without_permissions(string user)
    {
        var principal = Principal.Named(user);
        var opened = await node.AskAsync(principal, new WriteBatch([WriteRequestCodec.Create(0, 1, 0, [])]));
        var (session, number) = (Math.Max(1, ((WriteReplies)opened).Answers[0].Uid), 0);
        foreach (var request in Protected)
        {
            var sent = request is WriteBatch([var write], _)
                ? new WriteBatch(
                    [WriteRequestCodec.Create(session, ++number, 0, write.Operations, false, write.Command)])
                : request;
            var reply = await node.AskAsync(principal, sent);
            var expected = user.Length == 0 ? AccessError.Unauthenticated : AccessError.PermissionDenied;
            Assert.True(ErrorOf(reply) == expected, $"{request} got {reply}");
        }
    }

    [Fact]
    public async Task The_status_and_the_members_need_no_user_and_a_lease_list_is_filtered()
    {
        var anybody = Principal.Anonymous;
        Assert.IsType<NodeStatus>(await node.AskAsync(anybody, new NodeStatusRequest(1)));
        Assert.Equal(0, (int)ErrorOf(await node.AskAsync(anybody, new MembershipRequest(1, MembershipAction.List))));
        var status = await node.AskAsync(anybody, new AccessRequest(1, AccessQuestion.Status));
        Assert.True(Assert.IsType<AccessReply>(status).IsEnabled);

        var list = new LeaseRequest(1, LeaseQuestion.List, []);
        Assert.Equal(AccessError.Unauthenticated, ErrorOf(await node.AskAsync(anybody, list)));
        Assert.Empty(((LeaseReply)await node.AskAsync(Principal.Named("ann"), list)).Leases);
        Assert.Single(((LeaseReply)await node.AskAsync(Principal.Named("root"), list)).Leases);
    }

    [Fact]
    public async Task A_password_from_another_machine_needs_TLS()
    {
        var (access, remote) = (node.Node.Access, new Origin(IPAddress.Parse("192.0.2.1"), false));
        var login = await access.LoginAsync("ann", "secret", remote with { IsEncrypted = true });
        Assert.Equal(LoginStatus.Done, login.Status);
        Assert.Equal(LoginStatus.NeedsTls, (await access.LoginAsync("ann", "secret", remote)).Status);
        Assert.Equal(LoginStatus.NeedsTls, (await access.ResumeAsync(login.Reply.Token, remote)).Status);
        var local = remote with { Address = IPAddress.Loopback.MapToIPv6() };
        Assert.Equal(LoginStatus.Done, (await access.ResumeAsync(login.Reply.Token, local)).Status);
    }

    [Fact]
    public async Task Only_a_proof_of_the_secret_for_this_node_connection_and_principal_delegates()
    {
        var credentials = new ClientCredentials(new IPEndPoint(IPAddress.Loopback, 1), false, null);
        var context = ListenerContext.Of(node.Node.System)!;
        var right = new Delegation(Principal.Named("ann"), new(context.Secret));
        var address = node.Node.Settings.Self.Endpoint;
        async Task<Principal> LoginAsync(LoginRequest request) =>
            (await credentials.LoginAsync(request, context, node.Node.Access)).Principal;

        Assert.Equal(right.Principal, await LoginAsync(right.Request(address, credentials.Nonce)));
        LoginRequest[] wrong =
        [
            right.Request(address, new byte[16]), right.Request("127.0.0.1:1", credentials.Nonce),
            (right with { Secret = new([]) }).Request(address, credentials.Nonce),
            right.Request(address, credentials.Nonce) with { ActsAs = Principal.Node },
        ];
        foreach (var request in wrong) Assert.Equal(Principal.Anonymous, await LoginAsync(request));
    }

    [Fact]
    public async Task Only_a_node_may_forward_and_a_forwarded_request_has_the_rights_of_its_principal()
    {
        foreach (var request in Protected)
        {
            Assert.IsType<Unsupported>(
                await node.AskAsync(Principal.Named("root"), new Forwarded(Principal.Node, request)));
            var reply = (Forwarded)await node.AskAsync(Principal.Node, new Forwarded(Principal.Anonymous, request));
            Assert.Equal((Principal.Anonymous, AccessError.Unauthenticated), (reply.Principal, ErrorOf(reply.Message)));
        }
    }

    [Fact]
    public async Task The_chaos_secret_does_not_make_the_user_of_the_gRPC_endpoint_root()
    {
        var order = new PartitionNode(1, false, [], false, "of the operator!");
        var endpoint = new Principal(PrincipalKind.GrpcEndpoint, "ann");
        Assert.Equal(AccessError.PermissionDenied, ErrorOf(await node.AskAsync(endpoint, order)));
        Assert.True(((AdminReply)await node.AskAsync(Principal.Anonymous, order)).Done);
    }

    [Fact]
    public async Task A_node_that_may_have_missed_the_enabling_serves_no_backup()
    {
        await using var nodes = new RunningNodes();
        var pair = new Neighbours("a", "b");
        var a = await nodes.StartAsync(pair.Settings("a", nodes.Folder.File("a")));
        var b = await nodes.StartAsync(pair.Settings("b", nodes.Folder.File("b")));
        await using (var client = await RecoverKvClient.ConnectAsync([pair["a"].Endpoint]))
            await client.AddUserAsync("root", password: null);
        var backup = new BackupRequest(1, -1, default);
        await Poll.UntilAsync(a.Access.RefreshAsync, isCurrent => isCurrent);
        Assert.Equal(AccessError.None, ErrorOf(await SecuredNode.AskAsync(a, Principal.Anonymous, backup)));

        await b.LeaveAsync();
        await Poll.UntilAsync(a.Access.RefreshAsync, isCurrent => !isCurrent);
        Assert.Equal(AccessError.PermissionDenied, ErrorOf(await SecuredNode.AskAsync(a, Principal.Anonymous, backup)));
    }

    private static WriteBatch Write(WriteOperation[] operations, Command? command) =>
        new([WriteRequestCodec.Create(1, 1, 0, operations, command: command)]);

    private static IEnumerable<Type> Subtypes<T>() =>
        typeof(T).Assembly.GetTypes().Where(type => typeof(T).IsAssignableFrom(type) && !type.IsAbstract);

    private static T Blank<T>(Type type) => (T)RuntimeHelpers.GetUninitializedObject(type);

    private static AccessError ErrorOf(IClientMessage reply) => reply switch
    {
        WriteReplies(var answers, _) => answers[0].Error,
        ReadReplies(var answers, _) => answers[0].Error,
        WatchReplies(var answers, _) => answers[0].Error,
        ScanReply page => page.Error,
        LeaseReply leases => leases.Error,
        MembershipReply membership => membership.Error,
        AccessReply access => access.Error,
        BackupPart part => part.Error,
        _ => ((AdminReply)reply).Error,
    };

    /// <summary>A node with the users root and ann, and with the key k on lease 7. Ann has no role.</summary>
    public sealed class SecuredNode : IAsyncLifetime
    {
        private RunningNodes _nodes = null!;

        public RecoverKvNode Node { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            _nodes = new RunningNodes();
            var address = new Neighbours("a");
            Node = await _nodes.StartAsync(address.Settings(
                "a", _nodes.Folder.File("a"), more: "chaos = on, chaos-secret = \"of the operator!\""));
            await using var client = await RecoverKvClient.ConnectAsync([address["a"].Endpoint]);
            var hash = PasswordHash.Create("secret", PasswordHash.MinIterations);
            Command[] commands =
            [
                new GrantLease(7, 3_600_000), new Transaction([], [new TransactionOperation.Put("k", default, 7)], []),
                new ChangeAccess(AccessAction.AddUser) { User = "root" },
                new ChangeAccess(AccessAction.AddUser) { User = "ann", Hash = hash },
                new ChangeAccess(AccessAction.GrantRole) { User = "root", Role = "root" },
                new ChangeAccess(AccessAction.Enable),
            ];
            foreach (var command in commands) await client.ExecuteAsync(command, CancellationToken.None);
        }

        public async Task DisposeAsync() => await _nodes.DisposeAsync();

        internal Task<IClientMessage> AskAsync(Principal principal, IClientMessage request) =>
            AskAsync(Node, principal, request);

        internal static async Task<IClientMessage> AskAsync(
            RecoverKvNode node, Principal principal, IClientMessage request)
        {
            var replies = Channel.CreateUnbounded<IClientMessage>();
            node.Connect(principal, reply => replies.Writer.TryWrite(reply), static () => true).Send(request);
            return await replies.Reader.ReadAsync().AsTask().WaitAsync(Poll.Limit);
        }
    }
}
