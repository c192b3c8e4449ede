using System.Globalization;
using System.Text.Json;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>The state of the nodes for programs.</summary>
internal static class StatusJson
{
    private static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
    };

    /// <summary>The output of <c>status</c>.</summary>
    public static string OfCluster(StatusOverview overview, SpaceSummary? spaces = null) => Serialize(spaces, new
    {
        Nodes = overview.Nodes.Select(node => Fields(node, overview)),
        Others = overview.Others.Select(node => Fields(node, overview)),
        Pool = overview.Pool.Select(Fields),
    });

    /// <summary>The output of <c>status NODE</c>.</summary>
    public static string OfNode(NodeStatus node, StatusOverview overview, SpaceSummary? spaces = null) =>
        Serialize(spaces, new { Nodes = new[] { Fields(node, overview) } });

    /// <summary>The response of <c>/status</c>: a node's object, with the learners and the pool as it sees
    /// them.</summary>
    public static string OfSelf(NodeStatus node)
    {
        var overview = new StatusOverview([node]);
        var json = JsonSerializer.SerializeToNode(Fields(node, overview), Indented)!;
        json["learners"] = JsonSerializer.SerializeToNode(
            (node.Figures?.Learners ?? []).Select(n => new { Id = n.Node, n.Lag, n.IsObserver }), Indented);
        json["pool"] = JsonSerializer.SerializeToNode(overview.Pool.Select(Fields), Indented);
        return Serialize(json);
    }

    private static string Serialize(SpaceSummary? spaces, object nodes)
    {
        var json = JsonSerializer.SerializeToNode(nodes, Indented)!;
        if (spaces?.Shown is { } shown) json["space"] = shown;
        if (spaces is { All.Count: > 0 })
        {
            json["spaces"] = JsonSerializer.SerializeToNode(
                spaces.All.Select(space => new
                {
                    space.Name,
                    State = SpaceSummary.Name(space.State),
                    space.IsOrphaned,
                    space.MissingReplicas,
                    space.IsArchiveBehind,
                }),
                Indented);
        }

        return Serialize(json);
    }

    private static string Serialize(object value) => JsonSerializer.Serialize(value, Indented) + "\n";

    private static object Fields(PoolMember member) => new
    {
        Id = member.Node,
        member.Address,
        Zone = member.Zone.Length > 0 ? member.Zone : null,
        member.Version,
        member.IsReachable,
        member.IsSpare,
    };

    private static object Fields(NodeStatus n, StatusOverview overview) => new
    {
        Id = n.Node,
        Address = $"{n.Host}:{n.Port}",
        Pid = n.ProcessId,
        Mode = StatusText.Name(n.Mode),
        n.Epoch,
        n.Uid,
        n.CommittedUid,
        n.AppliedUid,
        n.Gap,
        n.Keys,
        n.Revision,
        Digest = n.Digest.ToString("x16", CultureInfo.InvariantCulture),
        n.IsSequencer,
        n.Sequencer,
        n.IsAlone,
        Store = n.Cluster == Guid.Empty ? null : n.Cluster.ToString(),
        n.Reason,
        n.Figures?.MemoryBytes,
        n.Figures?.MemoryQuota,
        n.Figures?.DiskBytes,
        n.Figures?.DiskQuota,
        n.Figures?.Watches,
        n.Figures?.Leases,
        n.Figures?.Connections,
        Standing = StatusText.Name(overview.StandingOf(n)),
        Lag = overview.LagOf(n),
        n.Figures?.TransferProgress,
        n.IsServing,
        IsObserver = overview.IsObserver(n),
        OutsideReason = n.Outside == OutsideReason.None ? null : n.Outside.ToString().ToLowerInvariant(),
        Archive = n.Figures?.Archive is not { } archive ? null : new
        {
            AgeSeconds = (long?)archive.Age?.TotalSeconds,
            Revision = archive.Revision > 0 ? archive.Revision : (long?)null,
            archive.Holes,
            archive.Problem,
        },
    };
}
