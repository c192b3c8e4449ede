using System.Globalization;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential.Etcd;

/// <summary>Answers of etcd's JSON gateway: numbers of 64 bits are strings, bytes base64, and what is zero is left
/// out.</summary>
internal static class EtcdAnswers
{
    private static readonly Dictionary<string, Refusal> Refusals = new()
    {
        ["etcdserver: mvcc: required revision has been compacted"] = Refusal.Compacted,
        ["etcdserver: mvcc: required revision is a future revision"] = Refusal.RevisionUnknown,
        ["etcdserver: key not found"] = Refusal.KeyUnknown,
        ["etcdserver: requested lease not found"] = Refusal.LeaseUnknown,
        ["etcdserver: lease already exists"] = Refusal.LeaseExists,
        ["etcdserver: too large lease TTL"] = Refusal.LeaseTooLong,
        ["etcdserver: key is not provided"] = Refusal.KeyEmpty,
        ["etcdserver: duplicate key given in txn request"] = Refusal.KeyTwice,
        ["etcdserver: value is provided"] = Refusal.ValueGiven,
        ["etcdserver: lease is provided"] = Refusal.LeaseGiven,
        ["etcdserver: too many operations in txn request"] = Refusal.TooManyOperations,
        ["mvcc: watcher range is empty"] = Refusal.RangeEmpty,
        ["etcdserver: permission denied"] = Refusal.PermissionDenied,
        ["etcdserver: user name is empty"] = Refusal.UserEmpty,
        ["etcdserver: invalid auth token"] = Refusal.InvalidToken,
        ["etcdserver: authentication failed, invalid user ID or password"] = Refusal.LoginFailed,
        ["etcdserver: authentication is not enabled"] = Refusal.AuthDisabled,
        ["etcdserver: user name already exists"] = Refusal.UserExists,
        ["etcdserver: user name not found"] = Refusal.UserUnknown,
        ["etcdserver: role name is empty"] = Refusal.RoleEmpty,
        ["etcdserver: role name already exists"] = Refusal.RoleExists,
        ["etcdserver: role name not found"] = Refusal.RoleUnknown,
        ["etcdserver: role is not granted to the user"] = Refusal.RoleNotGranted,
        ["etcdserver: permission is not granted to the role"] = Refusal.PermissionNotGranted,
        ["etcdserver: root user does not exist"] = Refusal.NoRootUser,
        ["etcdserver: root user does not have root role"] = Refusal.NoRootRole,
        ["etcdserver: invalid auth management"] = Refusal.RootNeeded,
    };

    /// <summary>The answer to a request.</summary>
    /// <exception cref="InvalidDataException">It is none that is known.</exception>
    public static Answer Of(Request request, JsonElement body)
    {
        if (body.TryGetProperty("error", out var error)) return new Answer(RefusalOf(error.GetString()!));
        var revision = Number(body.GetProperty("header"), "revision");
        return request switch
        {
            Request.Operate { Operation: TransactionOperation.Put } => new Answer(null, revision, Put(body)),
            Request.Operate { Operation: TransactionOperation.Delete } => new Answer(null, revision, Delete(body)),
            Request.Operate { Operation: TransactionOperation.Read } => new Answer(null, revision, Read(body)),
            Request.Operate => new Answer(null, revision, Transaction(body)),
            Request.Order { Command: GrantLease } =>
                new Answer(null, revision, Leases: [new(Number(body, "ID"), 1000 * Number(body, "TTL"), 0, [])]),
            Request.ShowLease => new Answer(null, revision, Leases: [Lease(body)]),
            Request.ListLeases =>
                new Answer(null, revision, Leases: [.. Items(body, "leases").Select(Lease).OrderBy(l => l.Lease)]),
            _ => new Answer(null, revision),
        };
    }

    /// <summary>Why a request is refused.</summary>
    public static Refusal RefusalOf(string text) => Refusals.TryGetValue(text, out var refusal)
        ? refusal
        : throw new InvalidDataException($"the server says \"{text}\", which means nothing here");

    /// <summary>A change, as a watch tells of it.</summary>
    public static WatchChange Change(JsonElement body)
    {
        var item = KeyValue(body.GetProperty("kv"));
        if ((body.TryGetProperty("type", out var type) && type.ValueEquals("DELETE")) != (item.Version == 0))
            throw new DifferenceException($"the type of an event does not fit its version: {body}");
        return new(item, body.TryGetProperty("prev_kv", out var before) ? KeyValue(before) : null);
    }

    /// <summary>A number; 0 if it is not there.</summary>
    public static long Number(JsonElement body, string name) => body.TryGetProperty(name, out var number)
        ? long.Parse(number.GetString()!, CultureInfo.InvariantCulture)
        : 0;

    /// <summary>The items of a list, which may not be there.</summary>
    public static IEnumerable<JsonElement> Items(JsonElement body, string name) =>
        body.TryGetProperty(name, out var items) ? items.EnumerateArray() : [];

    /// <summary>Whether something is so.</summary>
    public static bool Is(JsonElement body, string name) =>
        body.TryGetProperty(name, out var flag) && flag.GetBoolean();

    private static OperationOutcome Put(JsonElement body) =>
        new(body.TryGetProperty("prev_kv", out var before) ? [KeyValue(before)] : []);

    private static OperationOutcome Delete(JsonElement body) =>
        new([.. Items(body, "prev_kvs").Select(KeyValue)], Number(body, "deleted"));

    private static OperationOutcome Read(JsonElement body) =>
        new([.. Items(body, "kvs").Select(KeyValue)], Number(body, "count"), Is(body, "more"));

    private static OperationOutcome Transaction(JsonElement body) => new(
        [], Transaction: new TransactionOutcome(Is(body, "succeeded"), [.. Items(body, "responses").Select(Outcome)]));

    private static OperationOutcome Outcome(JsonElement body)
    {
        var answer = body.EnumerateObject().Single();
        return answer.Name switch
        {
            "response_put" => Put(answer.Value),
            "response_delete_range" => Delete(answer.Value),
            "response_range" => Read(answer.Value),
            _ => Transaction(answer.Value),
        };
    }

    // Of one that is not there its time is -1, and nothing said of what it was granted for.
    private static LeaseState Lease(JsonElement body) => new(
        Number(body, "ID"), 1000 * Number(body, "grantedTTL"), 0,
        [.. Items(body, "keys").Select(k => new Key(k.GetBytesFromBase64())).Order()]);

    private static KeyValue KeyValue(JsonElement body) => new(
        Bytes(body, "key"), Bytes(body, "value"), Number(body, "create_revision"), Number(body, "mod_revision"),
        Number(body, "version"), Number(body, "lease"), Uid: 0);

    private static byte[] Bytes(JsonElement body, string name) =>
        body.TryGetProperty(name, out var bytes) ? bytes.GetBytesFromBase64() : [];
}
