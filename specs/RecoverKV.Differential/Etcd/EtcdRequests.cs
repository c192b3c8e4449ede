using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential.Etcd;

/// <summary>Requests as etcd's JSON gateway takes them: bytes are base64, and what is left out is zero.</summary>
internal static class EtcdRequests
{
    // "From this key on", where a range has its end, and the lowest key, where it begins with all.
    private static readonly byte[] Zero = [0];

    /// <summary>The path of a request, and its body.</summary>
    public static (string Path, JsonObject Body) Of(Request request) => request switch
    {
        Request.Operate { Operation: TransactionOperation.Put put } => ("kv/put", Of(put)),
        Request.Operate { Operation: TransactionOperation.Delete delete } => ("kv/deleterange", Of(delete)),
        Request.Operate { Operation: TransactionOperation.Read read } => ("kv/range", Of(read.Query)),
        Request.Operate { Operation: TransactionOperation.Nested nested } => ("kv/txn", Of(nested.Transaction)),
        Request.Order { Command: GrantLease grant } =>
            ("lease/grant", new JsonObject { ["ID"] = grant.Lease, ["TTL"] = grant.TimeToLive / 1000 }),
        Request.Order { Command: RevokeLease revoke } => ("lease/revoke", new JsonObject { ["ID"] = revoke.Lease }),
        // Physical: it answers when what is given up is gone, and so always gives the same answers afterwards.
        Request.Order { Command: Compact compact } =>
            ("kv/compaction", new JsonObject { ["revision"] = compact.Revision, ["physical"] = true }),
        Request.ShowLease show => ("lease/timetolive", new JsonObject { ["ID"] = show.Lease, ["keys"] = true }),
        Request.ListLeases => ("lease/leases", []),
        Request.Auth auth => ($"auth/{auth.Path}", auth.Body),
        _ => throw new InvalidOperationException($"etcd has no such request: {request}"),
    };

    /// <summary>The body of a request for a watch.</summary>
    public static JsonObject Of(WatchRequest watch)
    {
        var body = Of(watch.Range);
        // In a watch, the empty key stands for the lowest one.
        if (watch.Range.From.IsEmpty) body.Remove("key");
        body["start_revision"] = watch.From;
        body["prev_kv"] = watch.Previous;
        var filters = new JsonArray();
        if (watch.WithoutPuts) filters.Add("NOPUT");
        if (watch.WithoutDeletes) filters.Add("NODELETE");
        body["filters"] = filters;
        return new JsonObject { ["create_request"] = body };
    }

    /// <summary>The fields of a range.</summary>
    public static JsonObject Of(KeyRange range)
    {
        var key = range.Single is { } single ? single.Bytes : range.From.IsEmpty ? Zero : range.From;
        var end = range.Single is not null ? default : range.To ?? Zero;
        return new JsonObject { ["key"] = Of(key), ["range_end"] = Of(end) };
    }

    private static JsonObject Of(TransactionOperation.Put put) => new()
    {
        ["key"] = Of(put.Key.Bytes),
        ["value"] = Of(put.Value),
        ["lease"] = put.Lease,
        ["prev_kv"] = put.ReturnPrevious,
        ["ignore_value"] = put.KeepValue,
        ["ignore_lease"] = put.KeepLease,
    };

    private static JsonObject Of(TransactionOperation.Delete delete)
    {
        var body = Of(delete.Range);
        body["prev_kv"] = delete.ReturnPrevious;
        return body;
    }

    private static JsonObject Of(RangeQuery query)
    {
        var body = Of(query.Range);
        body["limit"] = query.Limit;
        body["revision"] = query.Revision;
        body["sort_target"] = query.SortBy switch
        {
            SortTarget.Key => "KEY",
            SortTarget.Version => "VERSION",
            SortTarget.CreateRevision => "CREATE",
            SortTarget.ModRevision => "MOD",
            _ => "VALUE",
        };
        // Unrelated options choose between spellings that mean the same. See KnownDifferences about the limit.
        var omitsOrder = query.Revision % 2 == 0 && (query.SortBy == SortTarget.Key || query.Limit <= 0);
        body["sort_order"] = query.Descending ? "DESCEND" : omitsOrder ? "NONE" : "ASCEND";
        body["serializable"] = query.Limit % 2 == 1;
        body["keys_only"] = query.KeysOnly;
        body["count_only"] = query.CountOnly;
        body["min_mod_revision"] = query.MinModRevision;
        body["max_mod_revision"] = query.MaxModRevision;
        body["min_create_revision"] = query.MinCreateRevision;
        body["max_create_revision"] = query.MaxCreateRevision;
        return body;
    }

    private static JsonObject Of(Transaction transaction) => new()
    {
        ["compare"] = new JsonArray([.. transaction.Conditions.Select(Of)]),
        ["success"] = new JsonArray([.. transaction.Then.Select(Of)]),
        ["failure"] = new JsonArray([.. transaction.Else.Select(Of)]),
    };

    private static JsonObject Of(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put put => new JsonObject { ["request_put"] = Of(put) },
        TransactionOperation.Delete delete => new JsonObject { ["request_delete_range"] = Of(delete) },
        TransactionOperation.Read read => new JsonObject { ["request_range"] = Of(read.Query) },
        TransactionOperation.Nested nested => new JsonObject { ["request_txn"] = Of(nested.Transaction) },
        _ => throw new InvalidOperationException($"etcd has no such operation: {operation}"),
    };

    private static JsonObject Of(Condition condition)
    {
        var body = Of(condition.Range);
        body["result"] = condition.Comparison switch
        {
            Comparison.Equal => "EQUAL",
            Comparison.Greater => "GREATER",
            Comparison.Less => "LESS",
            _ => "NOT_EQUAL",
        };
        var (target, field) = condition.Target switch
        {
            ConditionTarget.Version => ("VERSION", "version"),
            ConditionTarget.CreateRevision => ("CREATE", "create_revision"),
            ConditionTarget.ModRevision => ("MOD", "mod_revision"),
            ConditionTarget.Value => ("VALUE", "value"),
            _ => ("LEASE", "lease"),
        };
        body["target"] = target;
        body[field] = condition.Target == ConditionTarget.Value ? Of(condition.Value) : condition.Number;
        return body;
    }

    private static JsonNode Of(ReadOnlyMemory<byte> bytes) => Convert.ToBase64String(bytes.Span);
}
