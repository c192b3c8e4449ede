using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R13: creates and numbers the requests that the leading node adds to the log by itself. Not
/// thread-safe.</summary>
internal sealed class OwnRequests
{
    /// <summary>The session id of these requests.</summary>
    public const long Session = KeyValueState.OfSequencer;

    // In the range that clients cannot write.
    private static readonly Key Reserved = new("\0grpc-compaction");

    private long _number;

    /// <summary>The request for a command.</summary>
    public WriteRequest Of(Command command) => WriteRequestCodec.Create(Session, ++_number, 0, [], command: command);

    /// <summary>A write that makes a revision and leaves all keys as they are. It needs no command that an older node
    /// lacks.</summary>
    public WriteRequest EmptyRevision() => WriteRequestCodec.Create(
        Session, ++_number, 0,
        [new(OperationKind.Put, Reserved, default), new(OperationKind.Delete, Reserved, default)]);
}
