using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Differential.Etcd;
using RecoverKV.Simulation;

namespace RecoverKV.Differential;

/// <summary>Draws the requests of etcd's Auth service, and the user of every request. Authentication is off for the
/// first third of each cycle, and on for the rest.</summary>
/// <param name="random">Draws them.</param>
/// <param name="anyRange">Draws a range of keys.</param>
internal sealed class AccessRequests(Prng random, Func<KeyRange> anyRange)
{
    private const int Cycle = 2100;
    private const string Root = Request.Root;

    // One more could lock the user out: see KnownDifferences.
    private const int WrongPasswords = 4;

    // Hashing a password is slow, so most changes of users concern the one without a password.
    private const string NoPassword = "dave";

    private static readonly string[] Users = ["alice", "bob"];
    private static readonly string[] Roles = ["r1", "r2", "r3"];
    private static readonly string[] Types = ["READ", "WRITE", "READWRITE", "READWRITE"];

    private readonly Queue<Request> _planned = new();
    private readonly HashSet<string> _existing = [];
    private readonly HashSet<string> _loggedIn = [];

    // A role has one range for each first key: see KnownDifferences.
    private readonly Dictionary<(string Role, string Key), JsonObject> _ranges = [];
    private bool _isEnabled;
    private int _drawn;

    /// <summary>The user of a request; null for none.</summary>
    public string? AnyUser() => random.Below(100) switch
    {
        < 3 => null,
        < 35 => Root,
        _ => random.Pick(Users),
    };

    /// <summary>Whether this user's permissions may be limited now.</summary>
    public bool Restricts(string? user) => _isEnabled && user != Root;

    /// <summary>The next request, or null if it should be one about keys or leases.</summary>
    public Request? Next()
    {
        if (_isEnabled && !_loggedIn.Contains(Root)) return Login(Root, Root);
        if (++_drawn % Cycle == Cycle / 3) PlanEnabling();
        if (_drawn % Cycle == 0) _planned.Enqueue(Call("disable"));
        if (_planned.TryDequeue(out var planned)) return planned;
        if (!random.Chance(0.08)) return null;
        if (_isEnabled && random.Chance(0.2) && Users.FirstOrDefault(u => !_loggedIn.Contains(u)) is { } user)
            return _existing.Contains(user) ? Login(user, user) : AddUser(user);
        return Administration() with { User = random.Chance(0.75) ? Root : AnyUser() };
    }

    /// <summary>Follows what a request has changed.</summary>
    public void Learn(Request request, Answer answer)
    {
        if (answer.Refusal is not null || request is not Request.Auth auth) return;
        if (auth.Path is "enable" or "disable") _isEnabled = auth.Path == "enable";
        if (auth.Path is "disable") _loggedIn.Clear();
        if (auth.Path is "authenticate") _loggedIn.Add(auth.Name);
        if (auth.Path is "user/add") _existing.Add(auth.Name);
        if (auth.Path is "user/delete") _existing.Remove(auth.Name);
        if (auth.Path is "user/delete" or "user/changepw") _loggedIn.Remove(auth.Name);
    }

    private static Request.Auth Call(string path, params (string Name, JsonNode Value)[] fields) =>
        new(path, new JsonObject(fields.Select(field => KeyValuePair.Create(field.Name, (JsonNode?)field.Value))));

    private static Request.Auth Login(string user, string password) =>
        Call("authenticate", ("name", user), ("password", password)) with { User = null };

    private static Request.Auth AddUser(string user) => user == NoPassword || user.Length == 0
        ? Call("user/add", ("name", user), ("options", new JsonObject { ["no_password"] = true }))
        : Call("user/add", ("name", user), ("password", user));

    private static Request.Auth Grant(string user, string role) => Call("user/grant", ("user", user), ("role", role));

    private void PlanEnabling()
    {
        Request[] steps =
        [
            Login(Root, Root), Call("enable"), AddUser(Root), Call("enable"), Grant(Root, Root), Call("enable"),
            .. Roles.Select(role => Call("role/add", ("name", role))),
            .. Users.SelectMany(user => new[] { AddUser(user), Login(user, user), Grant(user, random.Pick(Roles)) }),
            Login(_drawn / Cycle < WrongPasswords ? Users[0] : "nobody", "wrong"), Login("nobody", "wrong"),
        ];
        foreach (var step in steps) _planned.Enqueue(step);
    }

    private Request.Auth Administration()
    {
        var user = random.Chance(0.3) ? NoPassword : random.Pick(Users);
        var role = random.Pick(Roles);
        return random.Below(200) switch
        {
            < 60 => Call("role/grant", ("name", role), ("perm", Permission(role))),
            < 80 => Revoke(role),
            < 104 => Grant(user, role),
            < 112 => Call("user/revoke", ("name", user), ("role", role)),
            < 124 => Call("role/add", ("name", random.Chance(0.1) ? "" : role)),
            < 126 => Call("role/delete", ("role", role)),
            < 132 => AddUser(random.Chance(0.2) ? "" : NoPassword),
            < 137 => Call("user/delete", ("name", NoPassword)),
            < 138 => Call("user/delete", ("name", random.Pick(Users))),
            < 140 => Call("user/changepw", ("name", Users[0]), ("password", Users[0])),
            < 155 => Call("user/get", ("name", user)),
            < 175 => Call("role/get", ("role", role)),
            < 180 => Call("user/list"),
            < 185 => Call("role/list"),
            < 187 => Grant(user, Root),
            < 194 => Call("user/revoke", ("name", user), ("role", Root)),
            _ when !_isEnabled => Call("user/get", ("name", Root)),
            < 196 => Call("user/delete", ("name", Root)),
            < 198 => Call("user/revoke", ("name", Root), ("role", Root)),
            < 199 => Call("role/delete", ("role", Root)),
            _ => Call("enable"),
        };
    }

    private Request.Auth Revoke(string role)
    {
        var body = RangeOf(role);
        body["role"] = role;
        return new("role/revoke", body);
    }

    private JsonObject Permission(string role)
    {
        var body = RangeOf(role);
        body["permType"] = random.Pick(Types);
        return body;
    }

    private JsonObject RangeOf(string role)
    {
        var range = anyRange();
        while (range.IsEmpty || range.Single is { Length: 0 }) range = anyRange();
        var drawn = EtcdRequests.Of(range);
        var id = (role, (string)drawn["key"]!);
        _ranges.TryAdd(id, drawn);
        return _ranges[id].DeepClone().AsObject();
    }
}
