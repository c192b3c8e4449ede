using System.Buffers.Text;
using System.Net.Http.Json;
using RecoverKV.Client;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Applications;

/// <summary>Two instances of a web site that share their key ring.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class DataProtectionSpec
{
    [Fact]
    public async Task Another_instance_follows_a_rotation_and_a_revocation_while_the_sequencer_is_killed()
    {
        using var folder = new TemporaryFolder();
        await using var up = await RunningUp.StartWithSettingsAsync(folder.File("data"));
        await using var client = await RecoverKvClient.ConnectAsync(up.Contact, new() { Deadline = Poll.Limit });
        await client.PutAsync($"data-protection/other/{Guid.NewGuid()}", "the ring of another application");
        var port = Ports.Next(2);
        using var first = new Application("site", up.Contact, $"{port}");
        await first.LineAsync("started");
        using var second = new Application("site", up.Contact, $"{port + 1}");
        await second.LineAsync("started");
        using HttpClient a = Browser(port), b = Browser(port + 1);
        var old = await LogInAsync(a);
        Assert.Equal("buyer", await UserAsync(b, old));

        await up.KillSequencerAsync();
        var key = await (await a.PostAsync("/rotate", null)).Content.ReadFromJsonAsync<Guid>();

        // The second instance has seen no cookie that could make it look for the new key.
        var fromSecond = await Poll.UntilAsync(() => LogInAsync(b), cookie => KeyOf(cookie) == key);
        var fromFirst = await Poll.UntilAsync(() => LogInAsync(a), cookie => KeyOf(cookie) == key);
        Assert.Equal(["buyer", "buyer"], [await UserAsync(a, fromSecond), await UserAsync(b, fromFirst)]);
        Assert.Equal("buyer", await UserAsync(b, old));

        await a.PostAsync($"/revoke/{KeyOf(old)}", null);
        await Poll.UntilAsync(async () => await UserAsync(b, old) == "anonymous");
        Assert.True(await (await b.PostAsync("/prune", null)).Content.ReadFromJsonAsync<bool>());
        var stored = (await client.RangeAsync(KeyRange.Prefix("data-protection/"))).Items;
        Assert.DoesNotContain(stored, item => item.Text.Contains($"{KeyOf(old)}", StringComparison.Ordinal));
        Assert.Equal("buyer", await UserAsync(b, fromFirst));
    }

    private static HttpClient Browser(int port) => new(new SocketsHttpHandler { UseCookies = false, UseProxy = false })
    {
        BaseAddress = new Uri($"http://127.0.0.1:{port}"),
    };

    private static async Task<string> LogInAsync(HttpClient site) =>
        (await site.PostAsync("/login", null)).Headers.GetValues("Set-Cookie").Single().Split(';')[0];

    private static async Task<string> UserAsync(HttpClient site, string cookie) =>
        await (await site.SendAsync(new() { Headers = { { "Cookie", cookie } } })).Content.ReadAsStringAsync();

    // A protected payload has the id of its key after a header of four bytes.
    private static Guid KeyOf(string cookie) => new(Base64Url.DecodeFromChars(cookie.Split('=')[1]).AsSpan(4, 16));
}
