using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>Notices that a node which is set to join has the data of another cluster than its contacts. At the start,
/// that keeps the replica out of service. Later it is only a warning, because the node may be needed by then.</summary>
internal sealed class OtherCluster(Contacts contacts, Action<LoggedEvent> log)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(2), Interval = TimeSpan.FromSeconds(30);

    private readonly RepeatedProblem _problems = new(LogEvents.SettingWarning, log);
    private Task<Probed>? _finding;
    private TimeSpan _dueAt;

    /// <summary>The addresses of the contacts that are in another cluster; none if one is in the node's own.</summary>
    public static async Task<string[]> ContactsAsync(ListenerContext context, Guid own)
    {
        var connector = new PeerConnector(context, StartTimeout, static _ => { });
        List<NodeIdentity> found = [];
        var probes = context.Settings.Pool.Contacts.Select(connector.TryProbeAsync);
        await foreach (var probe in Task.WhenEach(probes).ConfigureAwait(false))
        {
            if (await probe.ConfigureAwait(false) is { } node) found.Add(node);
            if (found.Exists(each => each.Cluster == own)) break;
        }

        context.Delays.Close();
        return Among(found, own);
    }

    /// <summary>Asks the contacts from time to time, until one of them is in the node's cluster.</summary>
    public async Task StepAsync(TimeSpan now, ClusterView view, CancellationToken stop)
    {
        if (view.Cluster == Guid.Empty || now < _dueAt) return;
        if (!(_finding ??= contacts.FindAsync([], stop)).IsCompleted) return;
        var found = (await Interlocked.Exchange(ref _finding, null).ConfigureAwait(false)).Nodes;
        _dueAt = found.Any(node => node.Cluster == view.Cluster) ? TimeSpan.MaxValue : now + Interval;
        if (Among(found, view.Cluster) is not [var other, ..]) return;
        _problems.Report(
            $"The contact {other} is in another cluster than this node's data. To join that cluster, stop this node "
            + "and move its data directory away. Otherwise correct recoverkv.join or recoverkv.discovery.");
    }

    private static string[] Among(IReadOnlyList<NodeIdentity> nodes, Guid own) => nodes.Any(n => n.Cluster == own)
        ? []
        : [.. nodes.Where(node => node.IsInCluster && node.Cluster != Guid.Empty).Select(node => node.Member.Endpoint)];
}
