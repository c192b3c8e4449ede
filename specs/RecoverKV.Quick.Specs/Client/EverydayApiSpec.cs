using System.Text.Json;
using System.Text.Json.Serialization;
using RecoverKV.Client;

namespace RecoverKV.Specs.Client;

/// <summary>Everyday calls. This file must not import RecoverKV.Client.Contracts, whose Version clashes with
/// System.Version.</summary>
public sealed partial class EverydayApiSpec
{
    private static readonly CancellationToken None = CancellationToken.None;

    [Fact]
    public async Task Results_have_their_bytes_text_and_uid()
    {
        await using var cluster = new FakeCluster();
        await using var client = await RecoverKvClient.ConnectAsync($" {cluster.ContactPoints[0]} ,");
        var written = await client.PutAsync("app/version", new Version(1, 2).ToString());
        await client.PutAsync("empty", "");

        var read = await client.GetAsync("app/version", None);
        Assert.Equal((true, "1.2", 3, written.Uid), (read.Exists, read.Text, read.Value.Length, read.Uid));
        var absent = await client.GetAsync("absent", None);
        Assert.Equal((false, null, 0, 0), (absent.Exists, absent.Text, absent.Value.Length, absent.Uid));
        Assert.True(await client.GetStaleAsync("empty") is { Exists: true, Text: "" });
        var item = Assert.Single(client.ScanAsync(KeyRange.Prefix("app/")).ToBlockingEnumerable());
        Assert.Equal(("1.2", 3, written.Uid), (item.Text, item.Value.Length, item.Uid));
        Assert.Equal("1.2", (await client.DeleteAsync("app/version")).Previous[0]!.Text);
        var changes = client.WatchAsync(KeyRange.Prefix("app/"), new() { FromRevision = 2 }).ToBlockingEnumerable()
            .Take(2).Select(change => (change.Key.ToString(), change.Text, change.Value.Length)).ToList();
        Assert.Equal([("app/version", "1.2", 3), ("app/version", null, 0)], changes);
    }

    [Fact]
    public async Task A_range_is_read_and_deleted_through_the_interface()
    {
        await using var cluster = new FakeCluster();
        await using var connected = await cluster.ConnectAsync();
        IRecoverKvClient client = connected;
        foreach (var key in new[] { "a", "a/1", "a/2", "a0" }) await client.PutAsync(key, "v");
        var before = await client.RangeAsync(KeyRange.Prefix("a/"));

        var deleted = await client.DeleteAsync(KeyRange.Prefix("a/"));

        Assert.Equal((2, 2, before.Revision + 1), (before.Count, deleted.Count, deleted.Revision));
        Assert.Equal(["a", "a0"], client.ScanAsync(KeyRange.All).ToBlockingEnumerable().Select(i => i.Key.ToString()));
        Assert.True(await client.DeleteAsync(KeyRange.Prefix("a/"), None) is { Count: 0, CountOmitted: false });
    }

    [Fact]
    public async Task The_builder_has_the_usual_conditions()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var revision = (await client.PutAsync("k", "v")).Revision;
        bool[] expected = [true, false, false, false, false, false];

        var results = await Task.WhenAll(
            client.Transaction().IfExists("k").IfAbsent("x").IfValueIs("k", "v").IfValueIs("k", "v"u8.ToArray())
                .IfUnchanged("k", revision).CommitAsync(),
            client.Transaction().IfExists("x").CommitAsync(), client.Transaction().IfAbsent("k").CommitAsync(),
            client.Transaction().IfValueIs("k", "w").CommitAsync(),
            client.Transaction().IfValueIs("k", new byte[1]).CommitAsync(),
            client.Transaction().IfUnchanged("k", revision - 1).CommitAsync());

        Assert.Equal(expected, results.Select(r => r.Succeeded));
    }

    [Fact]
    public async Task Values_are_stored_and_read_as_json()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var (ann, bob, info) = (new User("Ann"), new User("Bob"), Users.Default.User);

        var written = await client.PutJsonAsync("web", ann, default);
        await client.PutJsonAsync("generated", ann, info, new PutOptions { TimeToLive = TimeSpan.FromHours(1) });
        var upper = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseUpper };
        await client.PutJsonAsync("options", ann, upper);

        var stored = (await client.RangeAsync(KeyRange.All)).Items;
        Assert.Equal(["""{"Name":"Ann"}""", """{"NAME":"Ann"}""", """{"name":"Ann"}"""], stored.Select(i => i.Text));
        Assert.NotEqual(0, stored[0].Lease);
        Assert.All(stored, item => Assert.Equal(ann, item.Json<User>()));
        Assert.Equal(ann, await client.GetJsonAsync("generated", info));
        Assert.Equal(ann, await client.GetJsonAsync<User>("options", upper));
        Assert.Equal(ann, client.ScanAsync().ToBlockingEnumerable().First().Json(info));
        var change = client.WatchAsync(KeyRange.All, new() { FromRevision = 2 }).ToBlockingEnumerable().First();
        Assert.Equal(ann, change.Json<User>());
        Assert.False((await client.CompareAndSetJsonAsync("web", bob, expectedUid: 0)).Applied);
        Assert.True((await client.CompareAndSetJsonAsync("web", bob, written.Uid)).Applied);
        Assert.Equal(bob, await client.GetJsonAsync<User>("web", default));
        Assert.Null(await client.GetJsonAsync<User>("absent"));
        await client.PutAsync("web", "not JSON");
        await Assert.ThrowsAsync<JsonException>(() => client.GetJsonAsync<User>("web"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("http://127.0.0.1:4051")]
    [InlineData("127.0.0.1:4051|127.0.0.1:4052")]
    [InlineData("127.0.0.1:70000")]
    public async Task Bad_endpoints_are_refused(string endpoints) => Assert.Contains(
        "host:port",
        (await Assert.ThrowsAsync<ArgumentException>(() => RecoverKvClient.ConnectAsync(endpoints))).Message);

    [Fact]
    public void An_endpoint_without_a_port_has_the_default_one() => Assert.Equal(
        ["kv1:4051", "[::1]:4051", "[::1]:9"], RecoverKV.Client.Connection.EndpointList.Parse("kv1, [::1],[::1]:9"));

    private sealed record User(string Name);

    [JsonSerializable(typeof(User))]
    private sealed partial class Users : JsonSerializerContext;
}
