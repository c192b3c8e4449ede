using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Original;

/// <summary>The servers as clients name them, HOST:PORT, and the nodes that they stand for. They are names and nothing
/// else: nobody need listen there.</summary>
internal sealed class ServerNames
{
    private readonly Func<IEnumerable<(string Server, string Node)>> _names;
    private Func<ClusterView?> _view = static () => null;

    /// <summary>Several names may stand for one node.</summary>
    public ServerNames(IEnumerable<(string Server, string Node)> servers) => _names = servers.ToList().AsEnumerable;

    /// <summary>Names that change while the endpoint runs.</summary>
    public ServerNames(Func<IEnumerable<(string Server, string Node)>> current) => _names = current;

    /// <summary>The nodes that have a name.</summary>
    public IEnumerable<string> Nodes =>
        Changed?.Nodes.Select(member => member.Node) ?? _names().Select(name => name.Node).Distinct();

    private ClusterView? Changed => _view() is { MembershipVersion: > 0 } view ? view : null;

    /// <summary>These names and, once the membership has changed, the address of each member and observer.</summary>
    public ServerNames Following(Func<ClusterView?> view) => new(_names) { _view = view };

    /// <summary>The node behind a name; null if there is none.</summary>
    public string? Node(string server) =>
        Changed?.MembersAndObservers
            .FirstOrDefault(n => n.Endpoint.Equals(server.Trim(), StringComparison.OrdinalIgnoreCase))?.Node
        ?? _names().FirstOrDefault(name => name.Server.Equals(server.Trim(), StringComparison.OrdinalIgnoreCase)).Node;

    /// <summary>The nodes behind names with commas in between, null in the place of one that is unknown. The original's
    /// client library ends its lists with a comma.</summary>
    public IReadOnlyList<string?> NodesOf(string servers) =>
        [.. servers.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(Node)];
}
