using Grpc.Core;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>The URLs at which etcd's clients reach each node. Once the membership has changed, this node's settings no
/// longer list all nodes, so it asks each of them and remembers the response. Thread-safe.</summary>
internal sealed class ClientUrls(Backend backend)
{
    private const long MaxAgeMilliseconds = 5000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Node, string Endpoint), Entry> _entries = [];

    /// <summary>The URLs of a node of this view. It waits only for a running node that has never responded.</summary>
    public async Task<IReadOnlyList<string>> OfAsync(NodeAddress node, ClusterView view)
    {
        var configured = backend.Settings.Etcd.UrlsOf(node.Node);
        if (view.MembershipVersion == 0 || node.IsUnnamed || node.Node == backend.Settings.Self.Node.Name)
            return configured;
        var entry = Refresh(node, view);
        if (entry.Urls is null && (node.InSync || await IsReachableAsync(node))) await entry.Request;
        return entry.Urls ?? configured;
    }

    private async Task<bool> IsReachableAsync(NodeAddress node) =>
        (await backend.RecentStatusAsync(CancellationToken.None)).Figures is { } figures
        && figures.Pool.Any(member => member.Node == node.Node && member.IsReachable);

    private Entry Refresh(NodeAddress node, ClusterView view)
    {
        lock (_gate)
        {
            var (key, now) = ((node.Node, node.Endpoint), Environment.TickCount64);
            if (!_entries.TryGetValue(key, out var entry))
            {
                foreach (var gone in _entries.Keys.Except(view.AllNodes.Select(n => (n.Node, n.Endpoint))).ToList())
                    _entries.Remove(gone);
                _entries[key] = entry = new Entry();
            }

            if (entry.Request.IsCompleted && (entry.Urls is null || now - entry.AskedAt >= MaxAgeMilliseconds))
                (entry.AskedAt, entry.Request) = (now, Task.Run(() => AskAsync(node, entry)));
            return entry;
        }
    }

    private async Task<bool> AskAsync(NodeAddress node, Entry entry)
    {
        try
        {
            var status = await backend.CallAsync(
                Principal.Anonymous, client => client.NodeStatusAsync(node), CancellationToken.None);
            if (status is not { Figures: { } figures } || status.Node != node.Node) return false;
            entry.Urls = figures.EtcdUrls;
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private sealed class Entry
    {
        /// <summary>The node's last response; null before the first.</summary>
        public IReadOnlyList<string>? Urls { get; set; }

        public Task Request { get; set; } = Task.CompletedTask;

        public long AskedAt { get; set; }
    }
}
