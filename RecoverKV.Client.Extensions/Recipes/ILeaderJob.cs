using RecoverKV.Client.Coordination;

namespace RecoverKV.Client.Extensions;

/// <summary>Work that only the leader of an election does. Register it with <c>AddRecoverKvLeader</c>.</summary>
public interface ILeaderJob
{
    /// <summary>Does the work of one term. When it returns or throws, the process resigns and queues again.</summary>
    /// <param name="leadership">Has the fencing token, and the condition that fences a transaction.</param>
    /// <param name="cancellationToken">Cancelled when the leadership is lost or the host stops.</param>
    Task RunAsync(Leadership leadership, CancellationToken cancellationToken);
}
