using System.Text.Json.Nodes;

namespace RecoverKV.Differential.Etcd;

/// <summary>A whole response of etcd's API as text that two servers must agree on: every field, and whether it is
/// present. It masks only the server's identity, tokens, the time that a lease has left, and the order of
/// sets.</summary>
internal static class WireText
{
    public static string Of(JsonNode? node, string name = "") => node switch
    {
        JsonObject fields => $"{{{Sorted(fields.Select(field => $"{field.Key}: {Of(field.Value, field.Key)}"))}}}",
        JsonArray items when name is "keys" or "leases" => $"[{Sorted(items.Select(item => Of(item)))}]",
        JsonArray items => $"[{string.Join(", ", items.Select(item => Of(item)))}]",
        _ when name is "cluster_id" or "member_id" or "raft_term" or "token" => "*",
        _ when name == "TTL" && node!.Parent!["grantedTTL"] is not null => "*",
        _ => node?.ToJsonString() ?? "null",
    };

    private static string Sorted(IEnumerable<string> items) => string.Join(", ", items.Order(StringComparer.Ordinal));
}
