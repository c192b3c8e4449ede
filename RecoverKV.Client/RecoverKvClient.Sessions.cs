using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Client;

// Writes for the actor API, whose users may number them in sessions of their own (R9). These methods queue the write
// before they return, so writes enter the pipeline in the order of the calls.
public sealed partial class RecoverKvClient
{
    internal RecoverKvClientOptions Options => _options;

    /// <summary>The id of the cluster. It is known once a write has been answered.</summary>
    internal Guid ClusterId => View.Cluster;

    /// <summary>Opens a session. Its id is the uid of the result.</summary>
    internal Task<WriteResult> OpenSessionAsync() => _core.Writes.Submit(
        [], returnPrevious: false, 64, Deadline, CancellationToken.None,
        callerNumber: new CallerNumber(default, 0, Random.Shared.NextInt64(1, long.MaxValue)),
        principal: _principal);

    /// <summary>Submits a write of one operation.</summary>
    internal Task<WriteResult> SubmitAsync(WriteOperation operation, bool returnPrevious, CallerNumber? number) =>
        WriteAllAsync([operation], returnPrevious, CancellationToken.None, callerNumber: number);

    /// <summary>Submits a command.</summary>
    internal Task<WriteResult> SubmitAsync(Command command, CallerNumber? number) =>
        DoAsync(command, Deadline, CancellationToken.None, number);
}
