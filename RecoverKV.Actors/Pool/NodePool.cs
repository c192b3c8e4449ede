using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>A node's part in the pool. It runs beside the replica, which never waits for it.</summary>
internal sealed class NodePool : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();

    public NodePool(NodeSettings settings, ListenerContext context, Func<ClusterView?> view, NodeLogger log)
    {
        context.Identity = () => NodeIdentity.Of(settings.Self, view());
        if (!settings.Pool.IsJoining || settings.Pool.Contacts.Count == 0) return;
        var contacts = new Contacts(context);
        var joiner = new Joiner(
            settings, context, view, () => contacts.ProbeAsync(settings.Pool.Contacts), log.For(nameof(Joiner)));
        var stop = _stop.Token;
        _ = Task.Run(() => joiner.RunAsync(stop), stop);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        _stop.Dispose();
    }
}
