using System.Net;
using System.Net.Http.Json;
using System.Text;
using RecoverKV.Server.Http.WebConsole;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>Who may use the console. Every request goes to the node on loopback; only its headers vary.</summary>
[Collection(nameof(ConsoleNode))]
public sealed class ConsoleGuardSpec(ConsoleNode node)
{
    private static readonly string[] Operations =
        ["cluster", "keys", "get", "leases", "watch", "put", "delete", "history", "changes", "compare", "revert"];

    [Theory]
    [InlineData("localhost:8080", true)]
    [InlineData("LOCALHOST", true)]
    [InlineData("192.0.2.7:14061", true)]
    [InlineData("[::1]:14061", true)]
    [InlineData("kv.example", true)]
    [InlineData("other.example", false)]
    [InlineData("kv.example.other.example", false)]
    [InlineData("localhost.other.example", false)]
    [InlineData("127.0.0.1.other.example", false)]
    public async Task The_page_and_the_API_are_served_only_under_known_host_names(string host, bool isServed)
    {
        using var page = new HttpRequestMessage(HttpMethod.Get, "/") { Headers = { Host = host } };
        using var pageResponse = await node.ReadWrite.SendAsync(page);
        using var apiResponse = await PostAsync("keys", ("Host", host), ("Origin", $"http://{host}"));

        foreach (var response in new[] { pageResponse, apiResponse })
        {
            Assert.Equal(isServed ? HttpStatusCode.OK : HttpStatusCode.Forbidden, response.StatusCode);
            if (!isServed) Assert.Contains("recoverkv.http.allowed-hosts", await response.Content.ReadAsStringAsync());
        }
    }

    [Theory]
    [InlineData("Origin", "http://other.example")]
    [InlineData("Origin", "http://127.0.0.1:1")]
    [InlineData("Origin", "null")]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    public async Task Every_operation_refuses_the_page_of_another_site(string header, string value)
    {
        foreach (var operation in Operations)
        {
            using var response = await PostAsync(operation, (header, value));

            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
            Assert.Contains("only from its own page", await response.Content.ReadAsStringAsync());
            Assert.False(response.Headers.Contains("Access-Control-Allow-Origin"));
        }
    }

    [Fact]
    public async Task A_proxy_may_add_TLS()
    {
        using var response = await PostAsync(
            "keys", ("Host", "kv.example"), ("Origin", "https://kv.example"), ("Sec-Fetch-Site", "same-origin"));

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Fact]
    public async Task What_a_link_or_a_form_can_send_is_refused()
    {
        using var link = await node.ReadWrite.GetAsync("console/api/keys");
        using var form = await node.ReadWrite.PostAsync("console/api/keys", new StringContent("{}"));

        Assert.Equal(HttpStatusCode.MethodNotAllowed, link.StatusCode);
        Assert.Equal(HttpStatusCode.UnsupportedMediaType, form.StatusCode);
    }

    [Fact]
    public async Task Every_response_forbids_outside_resources_frames_sniffing_and_caching()
    {
        Assert.Contains("/console/main.js", PageFile.All().Select(file => file.Path));
        foreach (var path in PageFile.All().Select(file => file.Path).Append("/console/api/keys"))
        {
            using var response = await node.ReadOnly.GetAsync(path);

            var policy = response.Headers.GetValues("Content-Security-Policy").Single();
            Assert.StartsWith("default-src 'none'; script-src 'self';", policy);
            Assert.Contains("frame-ancestors 'none'", policy);
            Assert.DoesNotContain("unsafe", policy);
            Assert.Equal("nosniff", response.Headers.GetValues("X-Content-Type-Options").Single());
            Assert.True(response.Headers.CacheControl!.NoStore);
        }
    }

    [Fact]
    public async Task A_read_only_console_changes_nothing()
    {
        await node.Client.PutAsync("guarded", "old");
        var modRevision = (await node.CallAsync("get", new { key = "guarded" }))["item"]!["modRevision"];

        using var put = await node.ReadOnly.PostAsJsonAsync(
            "console/api/put", new { key = "guarded", value = "", modRevision });
        using var delete = await node.ReadOnly.PostAsJsonAsync(
            "console/api/delete", new { key = "guarded", modRevision });

        Assert.Equal([HttpStatusCode.Forbidden, HttpStatusCode.Forbidden], [put.StatusCode, delete.StatusCode]);
        Assert.Contains("recoverkv.http.console = read-write", await put.Content.ReadAsStringAsync());
        Assert.Equal("old", (await node.Client.GetAsync("guarded")).Text);
    }

    [Fact]
    public async Task By_default_the_port_has_no_route_of_the_console()
    {
        Assert.Equal("ok\n", await node.Off.GetStringAsync("livez"));
        foreach (var file in PageFile.All())
        {
            using var response = await node.Off.GetAsync(file.Path);
            Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
        }

        foreach (var operation in Operations)
        {
            using var response = await node.Off.PostAsJsonAsync($"console/api/{operation}", new { });
            Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
        }
    }

    private async Task<HttpResponseMessage> PostAsync(string operation, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"console/api/{operation}");
        request.Content = new StringContent("{}", Encoding.UTF8, "application/json");
        foreach (var (name, value) in headers) request.Headers.Add(name, value);
        return await node.ReadWrite.SendAsync(request);
    }
}
