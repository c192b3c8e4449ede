using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Http;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Server.Monitoring;
using RecoverKV.Specs.Http.WebConsole;
using static System.Net.HttpStatusCode;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Fronts;

/// <summary>R16: the HTTP port and the console's API while authentication is enabled.</summary>
[Collection(nameof(NodeWithUsers))]
public sealed class ConsoleAccessSpec(NodeWithUsers node) : IAsyncLifetime
{
    private const string Api = "/console/api/*";

    /// <summary>A request for each operation, and its status for an anonymous caller and for a user without
    /// permissions.</summary>
    private static readonly Dictionary<ConsoleOperation, (object Request, HttpStatusCode, HttpStatusCode)> Rules = new()
    {
        [ConsoleOperation.Cluster] = (new { }, OK, OK),
        [ConsoleOperation.Session] = (new { }, OK, OK),
        [ConsoleOperation.Login] = (new { name = Nobody, password = Password }, OK, OK),
        [ConsoleOperation.Keys] = (new { }, Unauthorized, Forbidden),
        [ConsoleOperation.Get] = (new { key = Private }, Unauthorized, Forbidden),
        // It lists only the leases whose keys the user may read.
        [ConsoleOperation.Leases] = (new { }, Unauthorized, OK),
        // They list only the user and its own roles.
        [ConsoleOperation.Users] = (new { }, Unauthorized, OK),
        [ConsoleOperation.Roles] = (new { }, Unauthorized, OK),
        // This node hosts no spaces. SpaceOperationsSpec checks the refusal.
        [ConsoleOperation.Spaces] = (new { }, ServiceUnavailable, ServiceUnavailable),
        [ConsoleOperation.Watch] = (new { }, Unauthorized, Forbidden),
        [ConsoleOperation.Put] = (new { key = "new", value = "", modRevision = 0 }, Unauthorized, Forbidden),
        [ConsoleOperation.Delete] = (new { key = Private, modRevision = 0 }, Unauthorized, Forbidden),
        [ConsoleOperation.History] = (new { }, Unauthorized, Forbidden),
        [ConsoleOperation.Changes] = (new { revision = 2 }, Unauthorized, Forbidden),
        [ConsoleOperation.Compare] = (new { key = Private, from = 1, to = 2 }, Unauthorized, Forbidden),
        [ConsoleOperation.Revert] =
            (new { revision = 2, isUndo = true, seen = 2, isPreview = true }, Unauthorized, Forbidden),
    };

    private readonly int _port = Ports.Next();
    private readonly Meter _meter = new(MetricsExport.MeterName);
    private readonly HttpClient _http = new();
    private MetricsExport _export = null!;
    private HttpEndpoint _endpoint = null!;

    public async Task InitializeAsync()
    {
        var own = node.Own($"http {{ enabled = on, port = {_port}, tls = off, console = read-write }}");
        _export = new MetricsExport(own, _meter);
        _endpoint = await HttpEndpoint.StartAsync(own, _ => { }, _export);
        _http.BaseAddress = new Uri($"http://127.0.0.1:{_port}/");
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _endpoint.DisposeAsync();
        _export.Dispose();
        _meter.Dispose();
    }

    [Fact]
    public async Task Every_route_but_the_API_is_open()
    {
        string[] open = ["/livez", "/readyz", "/status", "/metrics", .. PageFile.All().Select(file => file.Path)];
        Assert.Equal(open.Append(Api).Order(), _endpoint.Routes.Paths.Order());
        foreach (var path in open)
        {
            using var response = await _http.GetAsync(new Uri(path, UriKind.Relative));
            Assert.Equal((path, OK), (path, response.StatusCode));
        }
    }

    [Fact]
    public async Task Every_operation_has_a_rule_and_follows_it()
    {
        Assert.Equal(Enum.GetValues<ConsoleOperation>(), Rules.Keys.Order());
        var token = await LoginAsync(Nobody);
        foreach (var (operation, (request, anonymous, withoutPermissions)) in Rules)
        {
            var name = JsonNamingPolicy.CamelCase.ConvertName($"{operation}");
            await CallAsync(name, request, null, anonymous);
            await CallAsync(name, request, "forged", anonymous == OK ? OK : Unauthorized);
            var response = await CallAsync(name, request, token, withoutPermissions);
            if (withoutPermissions == OK) Assert.DoesNotContain(Private, $"{response}", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_user_browses_the_ranges_that_it_may_read()
    {
        await AddUserAsync(
            node.Root, "reader", KeyRange.Prefix("r/a/"), KeyRange.Only("r/b"), KeyRange.Between("r/d1", "r/d5"));
        foreach (var key in "r/a/1 r/a/2 r/b r/b2 r/c/1 r/d0 r/d1 r/d4 r/d5".Split(' '))
            await node.Root.PutAsync(key, "");
        var token = await LoginAsync("reader");

        var session = await CallAsync("session", new { }, token);
        Assert.Equal("reader", $"{session["user"]}");
        Assert.Equal(["prefix", "key", "range"], session["readable"].Each("kind"));
        Assert.Equal(["r/a/", "r/b", "r/d"], session["readable"].Each("prefix"));
        Assert.Equal(["r/a/1", "r/a/2", "r/b", "r/d1", "r/d4"], await KeysAsync(new { }));
        Assert.Equal(["r/"], await KeysAsync(new { isGrouped = true }));
        Assert.Equal(["r/a/", "r/b", "r/d1", "r/d4"], await KeysAsync(new { prefix = "r/", isGrouped = true }));
        Assert.Equal(["r/d4"], await KeysAsync(new { from = "r/d2" }));
        var refusal = await CallAsync("keys", new { prefix = "r/c" }, token, Forbidden);
        Assert.Contains("user 'reader' may not read", $"{refusal["error"]}", StringComparison.Ordinal);

        async Task<string[]> KeysAsync(object request) =>
            (await CallAsync("keys", request, token))["entries"].Each("key");
    }

    [Fact]
    public async Task A_user_sees_and_takes_back_only_its_part_of_a_revision_and_is_named_for_it()
    {
        await AddUserAsync(node.Root, "undoer", KeyRange.Prefix("undone/own/"));
        foreach (var key in (string[])["undone/own/1", "undone/other"]) await node.Root.PutAsync(key, "");
        var revision = (await node.Root.DeleteAsync(KeyRange.Prefix("undone/"))).Revision;
        var token = await LoginAsync("undoer");
        var undo = new { prefix = "undone/own/", revision, isUndo = true, seen = revision, isPreview = false };

        await CallAsync("history", new { prefix = "undone/" }, token, Forbidden);
        await CallAsync("revert", undo with { prefix = "undone/" }, token, Forbidden);
        await CallAsync("revert", undo, token);

        var entries = (await CallAsync("history", new { undo.prefix }, token))["entries"];
        Assert.Equal(["user", "node", "node"], entries.Each("author"));
        Assert.Equal("undoer", $"{entries![0]!["user"]}");
        Assert.Equal(["0", "1", "0"], entries.Each("deleted"));
        Assert.Null((await node.Root.GetAsync("undone/other")).Version);
    }

    [Fact]
    public async Task Root_sees_all_users_and_roles_and_another_user_only_its_own()
    {
        await AddUserAsync(node.Root, "listed", KeyRange.Prefix("l/"));
        await AddUserAsync(node.Root, "unlisted", KeyRange.All);
        var (root, listed) = (await LoginAsync(Principal.Root), await LoginAsync("listed"));

        foreach (var operation in (string[])["users", "roles"])
        {
            var (all, own) = (await CallAsync(operation, new { }, root), await CallAsync(operation, new { }, listed));
            Assert.Superset(new HashSet<string> { "listed", "root", "unlisted" }, all["rows"].Each("name").ToHashSet());
            Assert.Equal(["listed"], own["rows"].Each("name"));
            Assert.Equal((false, true), ((bool)all["isOwnOnly"]!, (bool)own["isOwnOnly"]!));
            var later = await CallAsync(operation, new { from = "unlisted" }, root);
            Assert.Equal("unlisted", later["rows"].Each("name")[0]);
        }

        var permission = (await CallAsync("roles", new { }, listed))["rows"]![0]!["permissions"]![0]!;
        Assert.Equal("readWrite l/", $"{permission["type"]} {permission["range"]!["from"]}");
    }

    [Fact]
    public async Task A_key_is_shown_although_its_lease_is_not()
    {
        await AddUserAsync(node.Root, "lessee", KeyRange.Only("leased"));
        await node.Root.Transaction().Then(new TransactionOperation.Put("leased", default, node.Lease)).CommitAsync();

        var found = await CallAsync("get", new { key = "leased" }, await LoginAsync("lessee"));

        Assert.True((bool)found["item"]!["isLeaseHidden"]!);
    }

    [Fact]
    public async Task A_watch_resumes_within_its_prefix_and_ends_with_the_revoked_permission()
    {
        await AddUserAsync(node.Root, "watcher", KeyRange.Prefix("w/"));
        var after = (await node.Root.PutAsync("w/1", "")).Revision;
        using var watch = await SendAsync(_http, "watch", new { prefix = "w/", after }, await LoginAsync("watcher"));
        Assert.Equal(OK, watch.StatusCode);

        await node.Root.RevokeRoleAsync("watcher", "watcher");
        await node.Root.PutAsync("w/unseen", "");

        var lines = await watch.Content.ReadAsStringAsync();
        Assert.Contains("may not read", lines.Split('\n')[^2], StringComparison.Ordinal);
        Assert.DoesNotContain("unseen", lines, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_login_needs_the_password_and_ends_with_it()
    {
        await AddUserAsync(node.Root, "leaver", KeyRange.All);
        await CallAsync("login", new { name = "leaver", password = "wrong" }, null, Forbidden);
        await CallAsync("login", new { name = "leaver" }, null, BadRequest);
        var token = await LoginAsync("leaver");
        await CallAsync("put", new { key = "left", value = "", modRevision = 0 }, token);

        await node.Root.ChangePasswordAsync("leaver", null);

        await CallAsync("keys", new { }, token, Unauthorized);
        var session = await CallAsync("session", new { }, token);
        Assert.Null(session["user"]);
        Assert.Contains("Log in again", $"{session["notice"]}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_certificate_is_a_user_unless_there_is_a_token()
    {
        var port = Ports.Next();
        await using var endpoint = await HttpEndpoint.StartAsync(
            node.Own($"http {{ enabled = on, port = {port}, console = read-only }}"), _ => { });
        using var handler = node.HandlerOf("holder");
        using var https = new HttpClient(handler) { BaseAddress = new Uri($"https://127.0.0.1:{port}/") };
        var unknown = await CallAsync("session", new { }, null, OK, https);
        Assert.Contains("'holder', which does not exist", $"{unknown["notice"]}", StringComparison.Ordinal);

        await AddUserAsync(node.Root, "holder", KeyRange.Only(Private));

        var session = await CallAsync("session", new { }, null, OK, https);
        Assert.Equal(("holder", true), ($"{session["user"]}", (bool)session["isCertificate"]!));
        await CallAsync("get", new { key = Private }, null, OK, https);
        await CallAsync("get", new { key = Private }, await LoginAsync(Nobody), Forbidden, https);
    }

    private async Task<string> LoginAsync(string name) =>
        $"{(await CallAsync("login", new { name, password = Password }, null))["token"]}";

    private async Task<JsonNode> CallAsync(
        string operation, object request, string? token, HttpStatusCode status = OK, HttpClient? http = null)
    {
        using var response = await SendAsync(http ?? _http, operation, request, token);
        Assert.Equal((operation, status), (operation, response.StatusCode));
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }

    private static async Task<HttpResponseMessage> SendAsync(
        HttpClient http, string operation, object request, string? token)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, $"console/api/{operation}");
        message.Content = JsonContent.Create(request);
        if (token is not null) message.Headers.Add(ConsoleLogins.TokenHeader, token);
        return await http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
    }
}
