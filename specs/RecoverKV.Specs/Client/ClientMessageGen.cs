using CsCheck;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Specs.Client;

/// <summary>Random client messages of every type.</summary>
internal static class ClientMessageGen
{
    private static readonly Gen<long> Number = CommandGen.Number;

    private static readonly Gen<int> Number32 =
        Gen.OneOf(Gen.Const(0), Gen.Const(65535), Gen.Const(int.MaxValue), Gen.Const(int.MinValue), Gen.Int);

    private static readonly Gen<string> Text =
        Gen.String[Gen.OneOf(Gen.Char['a', 'z'], Gen.Char['à', 'ÿ'], Gen.Char['一', '三']), 0, 20];

    private static readonly Gen<string?> MaybeText = Text.Select(t => t.Length == 0 ? null : t);

    private static readonly Gen<byte[]> Bytes = CommandGen.Bytes;

    private static readonly Gen<Key> AnyKey = CommandGen.AnyKey;

    private static readonly Gen<Version> AVersion =
        Gen.Select(Bytes, Gen.Long[1, long.MaxValue]).Select((v, u) => new Version(v, u));

    private static readonly Gen<Version?[]> Versions =
        Gen.OneOf(AVersion.Select(v => (Version?)v), Gen.Const((Version?)null)).List[0, 4]
            .Select(l => l.ToArray());

    private static readonly Gen<NodeAddress> Address =
        Gen.Select(Text, Text, Number32, Gen.Bool, Number, MaybeText, Gen.Bool, Text)
            .Select((n, h, p, s, id, old, observes, zone) =>
                new NodeAddress(n, h, p, s) { ReservedId = id, Replaces = old, IsObserver = observes, Zone = zone });

    private static readonly Gen<Guid> Id = Gen.OneOf(Gen.Const(Guid.Empty), Gen.Guid);

    private static readonly Gen<ClusterView> View =
        Gen.Select(
            Gen.Select(Number, Number, MaybeText, Address.List[0, 5], Number32, Number32), Id, Number32, Number32,
            Address.List[0, 2], Number)
            .Select((v, c, w, f, learners, version) =>
                new ClusterView(v.Item1, v.Item2, v.Item3, v.Item4, v.Item5, v.Item6, c, w, f)
                {
                    Learners = learners,
                    MembershipVersion = version,
                });

    private static readonly Gen<ClusterView?> MaybeView =
        Gen.OneOf(Gen.Const((ClusterView?)null), View.Select(v => (ClusterView?)v));

    private static readonly Gen<WriteOperation> Operation =
        Gen.Select(Gen.Int[0, (int)OperationKind.Increment].Select(k => (OperationKind)k), AnyKey, Bytes,
                Gen.OneOf(Gen.Const((long?)null), Number.Select(n => (long?)n)))
            .Select((o, k, v, e) => new WriteOperation(o, k, v, e));

    private static readonly Gen<AccessError> Error = Gen.Enum<AccessError>();

    private static readonly Gen<Principal> Principal =
        Gen.Select(Gen.Enum<PrincipalKind>(), Text, Number).Select((k, n, l) => new Principal(k, n, l));

    private static readonly Gen<WriteRequest> Request = Gen.OneOf(
        Gen.Select(Number, Operation.List[0, 4], Principal)
            .Select((n, o, p) => WriteRequestCodec.Stamp(WriteRequestCodec.Create(n, n, 0, o), p)),
        Gen.Select(Number, Number, Number, Operation.List[0, 4], Gen.Bool)
            .Select((s, n, l, o, p) => WriteRequestCodec.Create(s, n, l, o, p)),
        Gen.Select(Number, Number, Number, CommandGen.Any, Gen.Bool)
            .Select((s, n, l, c, p) => WriteRequestCodec.Create(s, n, l, [], p, c)));

    private static readonly Gen<WriteAnswer> WriteAnswer =
        Gen.Select(
                Gen.Select(Number, Number, Gen.Enum<WriteStatus>(), Number, Versions), MaybeText, Gen.Bool, Number,
                Gen.OneOf(Gen.Const((TransactionOutcome?)null), CommandGen.Outcome.Select(o => (TransactionOutcome?)o)),
                Error)
            .Select((a, t, o, r, c, e) =>
                new WriteAnswer(a.Item1, a.Item2, a.Item3, a.Item4, a.Item5, t, o, r, c) { Error = e });

    private static readonly Gen<Read> Read =
        Gen.Select(Number, AnyKey.Array[0, 4]).Select((i, k) => new Read(i, k));

    private static readonly Gen<ReadAnswer> ReadAnswer =
        Gen.Select(Number, Gen.Enum<ReadStatus>(), Versions, Number, MaybeText, Error)
            .Select((i, s, v, a, t, e) => new ReadAnswer(i, s, v, a, t) { Error = e });

    private static readonly Gen<KeyRange> Range = CommandGen.Range;

    private static readonly Gen<ScanItem> Item =
        Gen.Select(AnyKey, AVersion, Gen.Select(Number, Number, Number, Number))
            .Select((k, v, n) => new ScanItem(k, v, new KeyNumbers(n.Item1, n.Item2, n.Item3, n.Item4)));

    private static readonly Gen<RangeQuery?> MaybeQuery =
        Gen.OneOf(Gen.Const((RangeQuery?)null), CommandGen.Query.Select(q => (RangeQuery?)q));

    private static readonly Gen<WatchChange> Change =
        Gen.Select(CommandGen.Item, Gen.OneOf(Gen.Const((KeyValue?)null), CommandGen.Item.Select(i => (KeyValue?)i)))
            .Select((i, p) => new WatchChange(i, p));

    private static readonly Gen<WatchAnswer> WatchAnswer =
        Gen.Select(Number, Gen.Enum<WatchStatus>(), Change.List[0, 3], Number, MaybeText, Error)
            .Select((i, s, c, r, t, e) => new WatchAnswer(i, s, c, r, t) { Error = e });

    private static readonly Gen<LeaseState> LeaseState =
        Gen.Select(Number, Number, Number, AnyKey.List[0, 3], Gen.Bool)
            .Select((i, t, l, k, m) => new LeaseState(i, t, l, k, m));

    /// <summary>One generator for each type of client message.</summary>
    internal static IReadOnlyDictionary<Type, Gen<IClientMessage>> All { get; } =
        new Dictionary<Type, Gen<IClientMessage>>
        {
            [typeof(ClusterViewRequest)] = Of(Number.Select(i => new ClusterViewRequest(i))),
            [typeof(ClusterView)] = Of(View),
            [typeof(NodeStatusRequest)] = Of(Number.Select(i => new NodeStatusRequest(i))),
            [typeof(NodeStatus)] = Of(
                Gen.Select(Gen.Select(Number, Text, Text, Number32, Number32),
                        Gen.Select(Gen.Enum<NodeMode>(), Number, Gen.Bool, MaybeText),
                        Gen.Select(Number, Number, Number, Number, MaybeText),
                        Gen.Select(Number, Number, Gen.Bool, Id, Number))
                    .Select((a, b, c, d) => new NodeStatus(a.Item1, a.Item2, a.Item3, a.Item4, a.Item5, b.Item1,
                        b.Item2, b.Item3, b.Item4, c.Item1, c.Item2, c.Item3, c.Item4, c.Item5,
                        d.Item1, d.Item2, d.Item3, d.Item4, d.Item5))),
            [typeof(StopNode)] = Of(
                Gen.Select(Number, Gen.Bool, MaybeText).Select((i, c, s) => new StopNode(i, c, s))),
            [typeof(CheckpointNode)] = Of(
                Gen.Select(Number, Gen.Enum<CheckpointPurpose>()).Select((i, p) => new CheckpointNode(i, p))),
            [typeof(BackupRequest)] = Of(
                Gen.Select(Number, Number, Bytes, Number32)
                    .Select((i, a, b, m) => new BackupRequest(i, a, b) { MaxBytes = m })),
            [typeof(BackupPart)] = Of(
                Gen.Select(Number, Number, Bytes, Id, Number32, Error, MaybeText)
                    .Select((i, a, b, c, f, e, t) => new BackupPart(i, a, b, c, f) { Error = e, Text = t })),
            [typeof(PartitionNode)] = Of(
                Gen.Select(Number, Gen.Bool, Text.List[0, 4], Gen.Bool, MaybeText)
                    .Select((i, c, r, h, s) => new PartitionNode(i, c, r, h, s))),
            [typeof(AdminReply)] = Of(
                Gen.Select(Number, Gen.Bool, MaybeText, Error)
                    .Select((i, d, t, e) => new AdminReply(i, d, t) { Error = e })),
            [typeof(MembershipRequest)] = Of(
                Gen.Select(Gen.Select(Number, Gen.Enum<MembershipAction>()), Text, Text, Text, Number32, Number32,
                        Number, Id)
                    .Select((head, node, address, old, key, value, version, cluster) =>
                        new MembershipRequest(head.Item1, head.Item2)
                        {
                            Node = node,
                            Address = address,
                            Replaces = old,
                            MaxKeyBytes = key,
                            MaxValueBytes = value,
                            Version = version,
                            Cluster = cluster,
                        })),
            [typeof(MembershipReply)] = Of(
                Gen.Select(Number, Gen.Enum<MembershipStatus>(), MaybeText, MaybeView, Error)
                    .Select((i, s, r, v, e) => new MembershipReply(i, s, r, v) { Error = e })),
            [typeof(PoolRequest)] = Of(Gen.Select(Number, Bytes).Select((i, b) => new PoolRequest(i, b))),
            [typeof(PoolReply)] = Of(Gen.Select(Number, Bytes).Select((i, b) => new PoolReply(i, b))),
            [typeof(LoginRequest)] = Of(
                Gen.Select(Text, Text, Text, Principal.Null(), Bytes).Select(
                    (n, p, t, a, b) => new LoginRequest { Name = n, Password = p, Token = t, ActsAs = a, Proof = b })),
            [typeof(LoginReply)] = Of(
                Gen.Select(Gen.Enum<LoginStatus>(), Text, MaybeText).Select((s, k, t) => new LoginReply(s, k, t))),
            [typeof(AccessRequest)] = Of(
                Gen.Select(Number, Gen.Enum<AccessQuestion>(), Text, Id)
                    .Select((i, q, n, c) => new AccessRequest(i, q, n, c))),
            [typeof(AccessReply)] = Of(
                Gen.Select(
                        Gen.Select(Number, Gen.Enum<ReadStatus>(), Error, MaybeText), Gen.Bool.Array[3], Number,
                        Text.List[0, 3], CommandGen.Permission.List[0, 3], MaybeView)
                    .Select((head, flags, revision, names, permissions, view) => new AccessReply(head.Item1, head.Item2)
                    {
                        Error = head.Item3,
                        Text = head.Item4,
                        IsEnabled = flags[0],
                        More = flags[1],
                        HasPassword = flags[2],
                        Revision = revision,
                        Names = names,
                        Permissions = permissions,
                        View = view,
                    })),
            [typeof(UnknownMessage)] = Of(Text.Select(m => new UnknownMessage(m))),
            [typeof(Unsupported)] = Of(Text.Select(m => new Unsupported(m))),
            [typeof(WriteBatch)] = Of(Gen.Select(Request.List[0, 4], Id).Select((r, c) => new WriteBatch(r, c))),
            [typeof(WriteReplies)] = Of(
                Gen.Select(WriteAnswer.List[0, 4], MaybeView).Select((a, v) => new WriteReplies(a, v))),
            [typeof(ReadBatch)] = Of(
                Gen.Select(Gen.Enum<ReadConsistency>(), Read.List[0, 4], Id)
                    .Select((c, r, s) => new ReadBatch(c, r, s))),
            [typeof(ReadReplies)] = Of(
                Gen.Select(ReadAnswer.List[0, 4], MaybeView).Select((a, v) => new ReadReplies(a, v))),
            [typeof(ScanRequest)] = Of(
                Gen.Select(Number, Gen.Enum<ReadConsistency>(), Bytes, Number32, Id, Range, Gen.Bool, MaybeQuery)
                    .Select((i, c, b, m, s, r, v, q) => new ScanRequest(i, c, b, m, s, r, v, q))
                    .Select(HistoryGen.Query.Null(), (scan, history) => scan with { History = history })),
            [typeof(ScanReply)] = Of(
                Gen.Select(
                        Gen.Select(Number, Gen.Enum<ReadStatus>(), Item.List[0, 4], Bytes), MaybeView, MaybeText,
                        Gen.Select(Number, Number, Number), Error, HistoryGen.Page.Null())
                    .Select((a, v, t, n, e, h) =>
                        new ScanReply(a.Item1, a.Item2, a.Item3, a.Item4, v, t, n.Item1, n.Item2, n.Item3)
                        {
                            Error = e,
                            History = h,
                        })),
            [typeof(WatchRequest)] = Of(
                Gen.Select(Number, Range, Number, Gen.Bool, Gen.Bool, Gen.Bool, Id)
                    .Select((i, r, f, p, w, d, c) => new WatchRequest(i, r, f, p, w, d, c))),
            [typeof(CancelWatch)] = Of(Number.Select(i => new CancelWatch(i))),
            [typeof(WatchReplies)] = Of(
                Gen.Select(WatchAnswer.List[0, 3], MaybeView).Select((a, v) => new WatchReplies(a, v))),
            [typeof(LeaseRequest)] = Of(
                Gen.Select(Number, Gen.Enum<LeaseQuestion>(), Number.List[0, 4], Id)
                    .Select((i, q, l, c) => new LeaseRequest(i, q, l, c))),
            [typeof(LeaseReply)] = Of(
                Gen.Select(Number, Gen.Enum<ReadStatus>(), LeaseState.List[0, 3], MaybeView, Error, MaybeText)
                    .Select((i, s, l, v, e, t) => new LeaseReply(i, s, l, v) { Error = e, Text = t })),
        };

    private static Gen<IClientMessage> Of<T>(Gen<T> gen) where T : IClientMessage => gen.Select(m => (IClientMessage)m);
}
