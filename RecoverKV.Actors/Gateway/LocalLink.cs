using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Actors.Gateway;

/// <summary>Connects a forwarder to the gateway of its own node, across the node's restarts within the process.
/// Thread-safe.</summary>
/// <param name="settings">The node's settings.</param>
/// <param name="current">The latest run of the node; null before the first.</param>
internal sealed class LocalLink(NodeSettings settings, Func<RecoverKvNode?> current) : ILocalNode
{
    private WritePipeline? _writes;

    /// <inheritdoc/>
    public string? NameIfReporting =>
        current()?.Progress.Forwarder is { } served && served == _writes ? settings.Self.Node.Name : null;

    /// <inheritdoc/>
    public ContactPoint Address { get; } = new(settings.Self.Host, settings.Self.Port);

    /// <inheritdoc/>
    public bool IsCutOff => current() is { Progress.CutOff.IsCancellationRequested: true };

    /// <summary>False for a short-lived client, which must leave the replica's results to the forwarder.</summary>
    public bool TakesResults { get; init; } = true;

    /// <summary>Starts a forwarder. The node tells it where the other nodes are.</summary>
    public ClientSource StartForwarder() => new(
        [settings.Self.Endpoint],
        new RecoverKvClientOptions
        {
            Tls = settings.Tls.ForClient(),
            Space = settings.Space?.Name,
            LocalNode = this,
            Delegation = new Delegation(Principal.Node, ClusterSecret.ForDelegation(settings)),
        },
        followsNewCluster: true);

    /// <inheritdoc/>
    public Action<IClientMessage> Connect(
        WritePipeline writes, Action<IClientMessage> received, Action lost, Func<bool> takesChanges)
    {
        _writes = writes;
        var gate = new Lock();
        (RecoverKvNode? Node, LocalConnection? Connection) latest = default;
        return message =>
        {
            if (current() is { Completion.IsCompleted: false } node) ConnectionTo(node).Send(Detached(message));
            else lost();
        };

        LocalConnection ConnectionTo(RecoverKvNode node)
        {
            lock (gate)
            {
                if (latest.Node == node) return latest.Connection!;
                latest = (node, node.Connect(Principal.Node, received, takesChanges));
                if (TakesResults) node.Progress.ReportTo(writes);
                node.MembershipChanged += view => received(view);
                _ = node.Completion.ContinueWith(_ => lost(), TaskScheduler.Default);
                return latest.Connection;
            }
        }
    }

    // The replica keeps a write, so it gets the encoded copy and none of the caller's memory.
    private static IClientMessage Detached(IClientMessage message) => message switch
    {
        ForwardedWrites writes => writes with
        {
            Batches = [.. writes.Batches.Select(batch => batch with { Message = Detached(batch.Message) })],
        },
        WriteBatch(var requests, var cluster) =>
            new WriteBatch([.. requests.Select(request => WriteRequestCodec.Decode(request.Encoded))], cluster),
        _ => message,
    };
}
