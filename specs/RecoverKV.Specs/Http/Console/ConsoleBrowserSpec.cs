using System.Diagnostics;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Network;
using static Microsoft.Playwright.Assertions;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>The console in Chromium. Every spec also fails on any error in the browser's console that it does not
/// expect.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed partial class ConsoleBrowserSpec(ConsoleBrowser browser) : IClassFixture<ConsoleBrowser>, IAsyncLifetime
{
    private const string Program = "chromium", Remedy = "apt-get install chromium";
    private const string Markup = "<img src=x onerror=alert(1)>";

    private string? _expectedError;

    private RecoverKvClient Client => browser.Client;

    public Task InitializeAsync() => RunningNodes.UntilAsync(Client, node => node.Mode == NodeMode.Alive);

    public async Task DisposeAsync() => Assert.All(
        await browser.ClosePagesAsync(), error => Assert.Matches(_expectedError ?? "no error is expected", error));

    [ProgramFact(Program, Remedy)]
    public async Task A_key_space_is_opened_from_the_list_or_by_its_name()
    {
        // The pool may not have heard yet from the node that another spec has killed.
        await Poll.UntilAsync(
            () => Client.ListPoolNodesAsync(), nodes => nodes.Count(node => node.Problem is null) == 3);
        await Client.CreateSpaceAsync("shop", new() { QuotaBytes = 16 * 1024 * 1024 });
        var page = await browser.OpenAsync("#spaces");
        await Expect(page.Locator("#spaces")).ToContainTextAsync("of 128 MiB");
        await Expect(page.Locator("#spaces tr:has-text('shop')")).ToContainTextAsync("no authentication");
        await page.ClickAsync("#spaces a:text-is('shop')");
        await Expect(page.Locator("#space")).ToHaveTextAsync("Space shop");
        await Expect(page.Locator("#health")).ToHaveTextAsync("Healthy");
        await page.Keyboard.PressAsync("6");
        await page.FillAsync("#spaces-name", "default");
        await page.ClickAsync("#spaces-form .primary");
        await Expect(page).ToHaveURLAsync(browser.UrlOf("node1"));
        await Client.DeleteSpaceAsync("shop", "shop");
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_killed_node_is_seen_to_leave_return_as_a_ZOMBIE_close_its_gap_and_become_ALIVE()
    {
        var nodes = (await Client.GetStatusAsync()).Nodes.OrderBy(node => node.IsSequencer).ToList();
        var (victim, follower, sequencer) = (nodes[0], nodes[1].Node, nodes[2].Node);
        var page = await browser.OpenAsync("", sequencer);
        var own = await browser.OpenAsync("#watch?prefix=resumed", victim.Node);
        await own.ClickAsync("#watch-form .primary");
        var row = page.Locator($"#nodes [data-node={victim.Node}]");
        await Expect(page.Locator("#health")).ToHaveTextAsync("Healthy");
        await Expect(page.Locator("#topology .sequencer")).ToContainTextAsync(sequencer);
        await Expect(own.Locator("#served-by")).ToContainTextAsync(victim.Node);
        await Expect(own.Locator("#watch-status")).ToContainTextAsync("LIVE");

        // The partition keeps the gap open after the restart.
        await Client.PartitionAsync(sequencer, [follower]);
        await Client.PartitionAsync(follower, [sequencer]);
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => Client.PutAsync($"missed/{i}", "")));
        _expectedError = "net::ERR_|status of 503"; // The page of the killed node tries to reconnect.
        await own.Locator("#offline").EvaluateAsync("""
            banner => new MutationObserver(() => {
              window.firstNotice ||= banner.textContent;
              window.offered ??= [...banner.querySelectorAll("a")].map(link => link.href);
            }).observe(banner, { childList: true })
            """);
        await browser.WithoutRestartsAsync(async () =>
        {
            using (var process = Process.GetProcessById(victim.ProcessId)) process.Kill();
            await Client.PutAsync("resumed", "");
            await Expect(page.Locator("#events")).ToContainTextAsync($"{victim.Node} left");
            await Expect(own.Locator("#offline")).ToBeVisibleAsync();
        });

        await Expect(page.Locator("#events")).ToContainTextAsync(
            new Regex($"{victim.Node} (returned as|became) ZOMBIE.*{victim.Node} left"));
        Assert.StartsWith($"{victim.Node}, which serves this page", await own.EvaluateAsync<string>("firstNotice"));
        Assert.Equal(
            new[] { follower, sequencer }.Order().Select(node => browser.UrlOf(node) + "#watch?prefix=resumed"),
            await own.EvaluateAsync<string[]>("offered.map(decodeURIComponent)"));
        await Expect(row).ToHaveAttributeAsync("data-mode", "ZOMBIE");
        await Expect(row).ToContainTextAsync(new Regex(@"Lag5\d writes"));
        await Expect(page.Locator("#health")).ToHaveTextAsync("Degraded");

        await Client.PartitionAsync(sequencer, null);
        await Client.PartitionAsync(follower, null);
        await Expect(row).ToHaveAttributeAsync("data-mode", "ALIVE");
        await Expect(row).ToContainTextAsync("Lagnone");
        await Expect(own.Locator("#offline")).ToBeHiddenAsync();
        await Expect(own.Locator("#health")).ToHaveTextAsync("Healthy");
        await Expect(own.Locator("#changes a")).ToHaveTextAsync("resumed");

        await page.ReloadAsync();
        await Expect(page.Locator("#events")).ToContainTextAsync($"{victim.Node} left");
        await Expect(page.Locator("#rate-chart path.writes")).ToHaveAttributeAsync("d", new Regex("L"));
        await Expect(page.Locator("#latency-chart path.writes").First).ToHaveAttributeAsync("d", new Regex("M"));
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_watch_resumes_after_its_node_has_lost_the_cluster()
    {
        var revision = (await Client.PutAsync("cut/before", "")).Revision;
        await Client.PutAsync("cut/after", "");
        var page = await browser.OpenAsync("#watch?prefix=cut/");
        var lines = $$"""
            {"revision":"{{revision}}","skipped":"0","changes":[]}
            {"error":"The watch ended.","isRefused":false,"status":503}

            """;
        await page.RouteAsync("**/api/watch", route => route.FulfillAsync(new() { Body = lines }), new() { Times = 1 });

        await page.ClickAsync("#watch-form .primary");

        await Expect(page.Locator("#changes a")).ToHaveTextAsync("cut/after");
    }

    [ProgramFact(Program, Remedy)]
    public async Task Keys_are_browsed_and_edited_with_the_keyboard_alone()
    {
        await Task.WhenAll(Enumerable.Range(0, 102).Select(i => Client.PutAsync($"typed/{i:000}", $"value {i}")));
        var page = await browser.OpenAsync("");
        await Expect(page.Locator("#served-by")).ToContainTextAsync("read-write");

        await page.Keyboard.PressAsync("2");
        await Expect(page.Locator("#keys-prefix")).ToBeVisibleAsync();
        await page.Keyboard.PressAsync("/");
        await page.Keyboard.TypeAsync("typed/\n");
        await Expect(page.Locator("#keys-status")).ToHaveTextAsync("Page 1, 100 rows");
        await TabToAsync(page, "Next");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#keys a")).ToHaveTextAsync(["100", "101"]);
        await TabToAsync(page, "100", "Shift+Tab");
        await page.Keyboard.PressAsync("ArrowDown");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#key pre")).ToHaveTextAsync("value 101");

        await TabToAsync(page, "Edit");
        await page.Keyboard.PressAsync("Enter");
        await page.Keyboard.PressAsync("Control+a");
        await page.Keyboard.TypeAsync("1/2");
        await TabToAsync(page, "Save");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#key pre")).ToHaveTextAsync("1/2");
        Assert.Equal("1/2", (await Client.GetAsync("typed/101")).Text);
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_key_that_changed_after_it_was_shown_is_not_deleted()
    {
        await Client.PutAsync("raced", "shown");
        var page = await browser.OpenAsync("#keys?prefix=raced&key=raced");
        await Expect(page.Locator("#key pre")).ToHaveTextAsync("shown");
        await Client.PutAsync("raced", "newer");

        await page.ClickAsync("#key >> text=Delete");
        await page.ClickAsync("#delete-dialog .danger");
        await Expect(page.Locator("#delete-dialog .error")).ToContainTextAsync("the key has changed");
        await page.Keyboard.PressAsync("Escape");
        await Expect(page.Locator("#key pre")).ToHaveTextAsync("newer");
        await page.ClickAsync("text=Earlier version");
        await Expect(page.Locator("#key pre")).ToHaveTextAsync("shown");
        await page.ClickAsync("text=Latest version");
        await page.ClickAsync("#key >> text=Delete");
        await page.ClickAsync("#delete-dialog .danger");

        await Expect(page.Locator("#key")).ToContainTextAsync("This key does not exist.");
        Assert.Null((await Client.GetAsync("raced")).Version);
    }

    [ProgramFact(Program, Remedy)]
    public async Task Hostile_keys_and_values_stay_text_in_every_view()
    {
        const string shown = Markup + @"\u202e\n#&key=%";
        var page = await browser.OpenAsync("#watch?prefix=hostile/");
        await page.ClickAsync("#watch-form .primary");
        await Expect(page.Locator("#watch-status")).ToContainTextAsync("LIVE");

        await Client.PutAsync($"hostile/{Markup}\u202e\n#&key=%", $"</pre>{Markup}\u202e");
        await using var leader = await Client.CampaignAsync(Markup, Markup);

        await Expect(page.Locator("#changes .data")).ToHaveTextAsync([$"hostile/{shown}", $@"</pre>{Markup}\u202e"]);
        await page.ClickAsync("#changes a");
        await Expect(page.Locator("#keys a")).ToHaveTextAsync(shown);
        await Expect(page.Locator("#key pre")).ToHaveTextAsync($@"</pre>{Markup}\u202e");
        await page.ClickAsync("nav >> text=Leases");
        await Expect(page.Locator("#locks .data")).ToHaveTextAsync([Markup, Markup]);
        await Expect(page.Locator("#leases a")).ToContainTextAsync(Markup);
        await Expect(page.Locator("main img")).ToHaveCountAsync(0);
    }

    [ProgramFact(Program, Remedy)]
    public async Task Values_are_shown_as_JSON_hex_or_text_without_loss()
    {
        await Client.PutAsync("value/json", """{"id":9007199254740993,"a":["x, \"y\"",{}]}""");
        await Client.PutAsync("value/binary", new byte[] { 0xff, 0x41, 0x0d });
        await Client.PutAsync("value/empty", "");
        await Client.PutAsync("value/large", new string('x', 1536 * 1024));
        var page = await browser.OpenAsync("#keys?prefix=value/&key=value/json");
        var value = page.Locator("#key pre");

        Assert.Equal(
            "{\n  \"id\": 9007199254740993,\n  \"a\": [\n    \"x, \\\"y\\\"\",\n    {}\n  ]\n}",
            await value.TextContentAsync());
        await page.ClickAsync("#keys >> text=binary");
        await Expect(value).ToHaveTextAsync("000000 ff 41 0d .A.");
        await page.ClickAsync("#key >> text=Edit");
        await Expect(page.Locator("#put-value")).ToHaveValueAsync("ff 41 0d");
        await page.Keyboard.PressAsync("Escape");
        await page.ClickAsync("#keys >> text=empty");
        await Expect(value).ToBeEmptyAsync();
        await page.ClickAsync("#keys >> text=large");
        await page.ClickAsync("text=Show more");
        Assert.Equal(128 * 1024, (await value.TextContentAsync())!.Length);
        var download = await page.RunAndWaitForDownloadAsync(() => page.ClickAsync("text=Download"));
        Assert.Equal(1536 * 1024, new FileInfo(await download.PathAsync()).Length);
    }

    [ProgramFact(Program, Remedy)]
    public async Task Text_with_CRLF_is_edited_as_text_and_keeps_its_line_ends()
    {
        await Client.PutAsync("lines/crlf", "a\r\nb\r\n");
        await Client.PutAsync("lines/mixed", "a\r\nb\nc\r\n");
        await Client.PutAsync("lines/return", "a\rb");
        var page = await browser.OpenAsync("#keys?prefix=lines/");

        Assert.Equal("a\r\nnew\r\nb\r\nend", await EditAsync("crlf", "a\nb\n", "a\nnew\nb\nend"));
        Assert.Equal("new\r\nb\nc\r\n", await EditAsync("mixed", "a\nb\nc\n", "new\nb\nc\n"));
        // A text field would turn a lone carriage return into a newline.
        Assert.Equal("a\rc", await EditAsync("return", "61 0d 62", "61 0d 63"));

        async Task<string?> EditAsync(string name, string shown, string entered)
        {
            await page.ClickAsync($"#keys >> text={name}");
            await Expect(page.Locator("#key .panel-head")).ToContainTextAsync($"lines/{name}");
            await page.ClickAsync("#key >> text=Edit");
            await Expect(page.Locator("#put-value")).ToHaveValueAsync(shown);
            await page.FillAsync("#put-value", entered);
            await page.ClickAsync("#put-dialog .primary");
            await Expect(page.Locator("#key")).ToContainTextAsync("Version2");
            return (await Client.GetAsync($"lines/{name}")).Text;
        }
    }

    [ProgramFact(Program, Remedy)]
    public async Task The_list_of_keys_follows_the_key_that_is_shown()
    {
        await Client.PutAsync("agreed", "1");
        await Client.PutAsync("agreed", "2");
        var page = await browser.OpenAsync("#keys?prefix=agreed&key=agreed");
        var version = page.Locator("#keys td.number").First;
        await Expect(version).ToHaveTextAsync("2");
        await page.ClickAsync("text=Earlier version");
        await Client.PutAsync("agreed", "3");

        await page.ClickAsync("text=Latest version");

        await Expect(page.Locator("#key")).ToContainTextAsync("Version3");
        await Expect(version).ToHaveTextAsync("3");
    }

    [ProgramFact(Program, Remedy)]
    public async Task The_page_follows_the_theme_and_fits_a_phone()
    {
        const string light = "rgb(245, 246, 248)", dark = "rgb(16, 19, 24)";
        var page = await browser.OpenAsync(
            "", options: new() { ColorScheme = ColorScheme.Dark, ViewportSize = new() { Width = 360, Height = 740 } });
        await Expect(page.Locator("#nodes li")).ToHaveCountAsync(3);
        await Expect(page.Locator("body")).ToHaveCSSAsync("background-color", dark);

        await page.ClickAsync("#theme");
        await page.ReloadAsync();

        await Expect(page.Locator("body")).ToHaveCSSAsync("background-color", light);
        await Expect(page.Locator("#nodes li")).ToHaveCountAsync(3);
        foreach (var view in new[] { "cluster", "keys", "watch", "leases", "users", "history" })
        {
            await page.ClickAsync($".top a[href='#{view}']");
            await Expect(page.Locator($"#{view}-view")).ToBeVisibleAsync();
            Assert.Equal(360, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        }
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_page_of_another_origin_can_neither_read_nor_write()
    {
        // This response of another node has no content security policy that would stop the requests.
        var page = await browser.OpenAsync("livez", "node2");
        _expectedError = "CORS policy|Failed to load resource";

        var outcomes = await page.EvaluateAsync<string[]>("""
            api => Promise.all([
              fetch(api + "keys", { method: "POST", headers: { "Content-Type": "application/json" }, body: "{}" }),
              fetch(api + "put", { method: "POST", mode: "no-cors",
                body: '{"key":"forged","value":"","modRevision":0}' }),
            ].map(response => response.then(() => "allowed", () => "blocked")))
            """, browser.UrlOf("node1") + "console/api/");

        Assert.Equal(["blocked", "blocked"], outcomes);
        Assert.Null((await Client.GetAsync("forged")).Version);
    }

    private static async Task TabToAsync(IPage page, string text, string key = "Tab")
    {
        for (var presses = 0; await page.EvaluateAsync<string>("document.activeElement.textContent") != text; presses++)
        {
            Assert.True(presses < 15, $"{key} does not reach \"{text}\"");
            await page.Keyboard.PressAsync(key);
        }
    }
}
