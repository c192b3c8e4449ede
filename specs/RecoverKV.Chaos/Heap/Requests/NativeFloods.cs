using RecoverKV.Actors.Requests;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Spaces;
using static RecoverKV.Client.Contracts.ReadConsistency;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>The requests of the native port.</summary>
internal static class NativeFloods
{
    private delegate IClientMessage Request(Flood flood, long session, int caller, int id);

    public static IEnumerable<FloodedMethod> Methods() =>
        // These are only sent within a node.
        from type in RequestRules.Types.Except(
            [typeof(TransactionQuery), typeof(UnknownMessage), typeof(WatchProgressRequest), typeof(WatchesResumed)])
        let request = RequestOf(type)
        select new FloodedMethod($"native {type.Name}", (flood, connection) => SocketFloods.CallAsync(
            flood, connection, flood.Ports.Native, async (stream, reader) =>
            {
                await SocketFloods.AskAsync(stream, reader, new HandshakeRequest(Role.Client).Encode(), flood.End);
                var open = new WriteBatch([WriteRequestCodec.Create(0, Random.Shared.NextInt64(), 0, [])]);
                var session = type == typeof(WriteBatch)
                    && ClientCodec.Decode(await SocketFloods.AskAsync(stream, reader, Frame(open), flood.End))
                        is WriteReplies { Answers: [var opened] } ? opened.Uid : 0;
                return message => Frame(request(flood, session, connection, 1 + message));
            }));

    private static byte[] Frame(IClientMessage message) =>
        [.. ClientCodec.Head(message), .. ClientCodec.Encode(message).Written];

    private static Request RequestOf(Type type) => type.Name switch
    {
        nameof(WriteBatch) => (_, session, caller, id) => new WriteBatch([WriteRequestCodec.Create(
            session, id, 1, [new(OperationKind.Put, FloodData.KeyOf(caller), FloodData.ValueOf(caller))], true)]),
        nameof(ReadBatch) => (_, _, caller, id) =>
            new ReadBatch(Linearizable, [new Read(id, [FloodData.KeyOf(caller)])]),
        nameof(ScanRequest) =>
            (_, _, _, id) => new ScanRequest(id, Linearizable, default, 4096, Range: FloodData.Range),
        nameof(LeaseRequest) => (flood, _, caller, id) => new LeaseRequest(
            id, caller % 3 == 0 ? LeaseQuestion.List : LeaseQuestion.KeepAlive, [flood.LeaseOf(caller, id)]),
        nameof(WatchRequest) => (_, _, _, id) => new WatchRequest(id, FloodData.Range, Previous: true),
        nameof(AccessRequest) => (_, _, _, id) => new AccessRequest(id, AccessQuestion.Users),
        nameof(MembershipRequest) => (_, _, _, id) => new MembershipRequest(id, MembershipAction.List),
        nameof(PoolRequest) => (_, _, _, id) => new PoolRequest(id, PoolWire.Encode(new PoolCommand.List())),
        nameof(BackupRequest) => (_, _, _, id) => new BackupRequest(id, 0, default),
        nameof(CheckpointNode) => (_, _, _, id) => new CheckpointNode(id),
        // The node refuses both, because it does not allow injected faults.
        nameof(StopNode) => (_, _, _, id) => new StopNode(id, Clean: true),
        nameof(PartitionNode) => (_, _, _, id) => new PartitionNode(id, false, [], HealingOnly: true),
        nameof(ClusterViewRequest) => (_, _, _, id) => new ClusterViewRequest(id),
        nameof(NodeStatusRequest) => (_, _, _, id) => new NodeStatusRequest(id),
        nameof(LoginRequest) => (_, _, _, _) => new LoginRequest { Name = "name1", Password = "name1" },
        nameof(CancelWatch) => (_, _, _, id) => new CancelWatch(id),
        _ => throw new ChaosException($"the heap check has no {type.Name}"),
    };
}
