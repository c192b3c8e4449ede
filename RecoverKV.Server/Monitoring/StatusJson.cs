using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>The state of the nodes for programs.</summary>
internal static class StatusJson
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true, NewLine = "\n" };

    /// <summary>The output of <c>status</c>.</summary>
    public static string OfCluster(StatusOverview overview, SpaceSummary? spaces = null) => Serialize(spaces, new()
    {
        ["nodes"] = ArrayOf(overview.Nodes, node => Fields(node, overview)),
        ["others"] = ArrayOf(overview.Others, node => Fields(node, overview)),
        ["pool"] = ArrayOf(overview.Pool, Fields),
        ["takesWrites"] = overview.TakesWrites,
        ["readsByMajority"] = overview.ReadsByMajority,
        ["health"] = Fields(Health.Of(overview, spaces?.List)),
    });

    /// <summary>The output of <c>status NODE</c>.</summary>
    public static string OfNode(NodeStatus node, StatusOverview overview, SpaceSummary? spaces = null) =>
        Serialize(spaces, new() { ["nodes"] = new JsonArray(Fields(node, overview)) });

    /// <summary>The response of <c>/status</c>: a node's object, with the learners and the pool as it sees
    /// them.</summary>
    public static string OfSelf(NodeStatus node)
    {
        var overview = new StatusOverview([node]);
        var json = Fields(node, overview);
        json["learners"] = ArrayOf(
            node.Figures?.Learners ?? [],
            n => new() { ["id"] = n.Node, ["lag"] = n.Lag, ["isObserver"] = n.IsObserver });
        json["pool"] = ArrayOf(overview.Pool, Fields);
        return Serialize(spaces: null, json);
    }

    private static string Serialize(SpaceSummary? spaces, JsonObject json)
    {
        if (spaces?.Shown is { } shown) json["space"] = shown;
        if (spaces is { All.Count: > 0 })
        {
            json["spaces"] = ArrayOf(spaces.All, space => new()
            {
                ["name"] = space.Name,
                ["state"] = SpaceSummary.Name(space.State),
                ["isOrphaned"] = space.IsOrphaned,
                ["missingReplicas"] = space.MissingReplicas,
                ["isArchiveBehind"] = space.IsArchiveBehind,
                ["isFull"] = space.IsFull,
                ["oldestRevision"] = space.OldestRevision,
                ["oldestTime"] = StatusText.Show(space.OldestTime),
            });
        }

        return json.ToJsonString(Indented) + "\n";
    }

    private static JsonArray ArrayOf<T>(IEnumerable<T> items, Func<T, JsonObject> fields) =>
        new([.. items.Select(fields)]);

    private static JsonObject Fields(Health health) => new()
    {
        ["verdict"] = health.Verdict,
        ["reasons"] = new JsonArray([.. health.Reasons.Select(reason => (JsonNode)reason)]),
    };

    private static JsonObject Fields(PoolMember member) => new()
    {
        ["id"] = member.Node,
        ["address"] = member.Address,
        ["zone"] = member.Zone.Length > 0 ? member.Zone : null,
        ["version"] = member.Version,
        ["isReachable"] = member.IsReachable,
        ["isSpare"] = member.IsSpare,
    };

    private static JsonObject Fields(NodeStatus n, StatusOverview overview) => new()
    {
        ["id"] = n.Node,
        ["address"] = $"{n.Host}:{n.Port}",
        ["pid"] = n.ProcessId,
        // A node reports READY until it learns that it has left the in-sync set.
        ["mode"] = StatusText.Name(n.Mode),
        ["epoch"] = n.Epoch,
        ["uid"] = n.Uid,
        ["committedUid"] = n.CommittedUid,
        ["appliedUid"] = n.AppliedUid,
        ["gap"] = n.Gap,
        ["keys"] = n.Keys,
        ["revision"] = n.Revision,
        ["digest"] = n.Digest.ToString("x16", CultureInfo.InvariantCulture),
        ["isSequencer"] = n.IsSequencer,
        ["sequencer"] = n.Sequencer,
        ["isAlone"] = n.IsAlone,
        ["store"] = n.Cluster == Guid.Empty ? null : n.Cluster.ToString(),
        ["reason"] = n.Reason,
        ["memoryBytes"] = n.Figures?.MemoryBytes,
        ["memoryQuota"] = n.Figures?.MemoryQuota,
        ["diskBytes"] = n.Figures?.DiskBytes,
        ["diskQuota"] = n.Figures?.DiskQuota,
        ["watches"] = n.Figures?.Watches,
        ["leases"] = n.Figures?.Leases,
        ["connections"] = n.Figures?.Connections,
        ["standing"] = StatusText.Name(overview.StandingOf(n)),
        ["lag"] = overview.LagOf(n),
        ["transferProgress"] = n.Figures?.TransferProgress,
        ["isServing"] = n.IsServing,
        ["isObserver"] = overview.IsObserver(n),
        ["outsideReason"] = n.Outside == OutsideReason.None ? null : n.Outside.ToString().ToLowerInvariant(),
        ["readMode"] = n.Figures is null ? null : n.Figures.ReadsByMajority ? "majority" : "lease",
        ["memoryAccount"] = n.Figures?.Memory is not { } memory ? null : new JsonObject(
            memory.Parts.Append((Name: "limit", Bytes: memory.Limit))
                .Select(part => KeyValuePair.Create(part.Name, (JsonNode?)part.Bytes))),
        ["history"] = n.Figures?.History is not { } history ? null : new JsonObject
        {
            ["oldestRevision"] = history.Revision,
            ["oldestTime"] = StatusText.Show(history.Time),
            ["diskBytes"] = history.DiskBytes,
        },
        ["archive"] = n.Figures?.Archive is not { } archive ? null : new JsonObject
        {
            ["ageSeconds"] = (long?)archive.Age?.TotalSeconds,
            ["revision"] = archive.Revision > 0 ? archive.Revision : (long?)null,
            ["holes"] = archive.Holes,
            ["problem"] = archive.Problem,
        },
    };
}
