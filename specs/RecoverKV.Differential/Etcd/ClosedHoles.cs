using System.Text.Json.Nodes;

namespace RecoverKV.Differential.Etcd;

/// <summary>
/// Adds the permission checks that etcd 3.4.23 lacks and later releases have. It has no rules of its own: for each
/// missing check it sends, with the caller's token, a probe that changes nothing and that etcd does check. If etcd
/// refuses a probe, that error is the expected response.
/// </summary>
internal sealed class ClosedHoles(IEtcdTransport etcd) : IEtcdTransport
{
    private const string NoUser = "etcdserver: user name is empty", BadToken = "etcdserver: invalid auth token";

    // Above every key and every end of a permission that is drawn.
    private static readonly string Behind = Convert.ToBase64String([0xFF, 0xFF, 0xFF, 0xFF]);

    private bool _isEnabled;
    private string? _rootToken;

    public async Task<JsonObject> CallAsync(string path, JsonObject request, string? token)
    {
        var refusal = !_isEnabled ? null : path switch
        {
            "kv/txn" => await InvalidAsync(request) ?? await TxnAsync(request, token),
            "kv/compaction" => await ErrorAsync("auth/role/list", [], token),
            "lease/grant" or "lease/revoke" or "lease/leases" => await UserAsync(token),
            "lease/timetolive" => await UserAsync(token) ?? await LeaseAsync(request["ID"], "request_range", token),
            _ => null,
        };
        var response = refusal ?? await etcd.CallAsync(path, request, token);
        if (response["token"] is { } login && (string?)request["name"] == Request.Root) _rootToken = (string?)login;
        if (path is "auth/enable" or "auth/disable" && !response.ContainsKey("error"))
            _isEnabled = path == "auth/enable";
        if (path == "lease/leases" && response["leases"] is JsonArray leases)
        {
            foreach (var lease in leases.ToList())
                if (await LeaseAsync(lease!["ID"], "request_range", token) is not null) leases.Remove(lease);
            if (leases.Count == 0) response.Remove("leases");
        }

        return response;
    }

    /// <summary>etcd checks a watch "from this key on" as a watch of the one key, so it gets an end.</summary>
    public IAsyncEnumerable<JsonObject> WatchAsync(JsonObject request, string? token, CancellationToken cancellation)
    {
        var create = request["create_request"]!;
        if ((string?)create["range_end"] == "AA==") create["range_end"] = Behind;
        return etcd.WatchAsync(request, token, cancellation);
    }

    public void Dispose() => etcd.Dispose();

    private static JsonObject Operation(string kind, JsonNode? key) =>
        new() { [kind] = new JsonObject { ["key"] = key?.DeepClone() } };

    private static IEnumerable<JsonNode> Items(JsonNode parent, string name) =>
        parent[name]?.AsArray().OfType<JsonNode>() ?? [];

    private async Task<JsonObject?> ErrorAsync(string path, JsonObject request, string? token) =>
        await etcd.CallAsync(path, request, token) is var response && response.ContainsKey("error") ? response : null;

    // etcd validates a request before it looks at the token.
    private async Task<JsonObject?> InvalidAsync(JsonObject transaction) =>
        await ErrorAsync("kv/txn", transaction, "invalid") is { } error && (string?)error["error"] != BadToken
            ? error
            : null;

    private async Task<JsonObject?> UserAsync(string? token) =>
        await ErrorAsync("kv/range", new() { ["key"] = Behind }, token) is { } error
        && (string?)error["error"] is NoUser or BadToken
            ? error
            : null;

    // etcd checks the branch that is not taken, too.
    private Task<JsonObject?> ProbeAsync(JsonNode operation, string? token) =>
        ErrorAsync("kv/txn", new() { ["failure"] = new JsonArray(operation.DeepClone()) }, token);

    private async Task<JsonObject?> TxnAsync(JsonNode transaction, string? token, bool isNested = false)
    {
        if (isNested
            && await ErrorAsync("kv/txn", new() { ["compare"] = transaction["compare"]!.DeepClone() }, token) is { } no)
            return no;
        foreach (var operation in Items(transaction, "success").Concat(Items(transaction, "failure")))
        {
            var refusal = operation["request_txn"] is { } nested ? await TxnAsync(nested, token, isNested: true)
                : (isNested ? await ProbeAsync(operation, token) : null)
                    ?? (operation["request_put"] is { } put ? await PutAsync(put, token) : null);
            if (refusal is not null) return refusal;
        }

        return null;
    }

    private async Task<JsonObject?> PutAsync(JsonNode put, string? token) =>
        ((bool)put["prev_kv"]! ? await ProbeAsync(Operation("request_range", put["key"]), token) : null)
        ?? ((long)put["lease"]! != 0 ? await LeaseAsync(put["lease"], "request_put", token) : null);

    // Probes each key of a lease with an operation of this kind.
    private async Task<JsonObject?> LeaseAsync(JsonNode? id, string kind, string? token)
    {
        var lease = await etcd.CallAsync(
            "lease/timetolive", new() { ["ID"] = id?.DeepClone(), ["keys"] = true }, _rootToken);
        foreach (var key in Items(lease, "keys"))
            if (await ProbeAsync(Operation(kind, key), token) is { } refusal) return refusal;
        return null;
    }
}
