using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R13: a write that makes a revision and leaves all keys as they are. It needs no command that an older node
/// lacks.</summary>
internal static class EmptyRevision
{
    // In the range that clients cannot write.
    private static readonly Key Reserved = new("\0grpc-compaction");

    /// <summary>The sequencer's request with this number.</summary>
    public static WriteRequest Request(long number) => WriteRequestCodec.Create(
        KeyValueState.OfSequencer, number, 0,
        [new(OperationKind.Put, Reserved, default), new(OperationKind.Delete, Reserved, default)]);
}
