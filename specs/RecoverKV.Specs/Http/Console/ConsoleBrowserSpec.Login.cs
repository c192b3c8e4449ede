using Microsoft.Playwright;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Http;
using RecoverKV.Specs.Fronts;
using static Microsoft.Playwright.Assertions;

namespace RecoverKV.Specs.Http.WebConsole;

// The login.
public sealed partial class ConsoleBrowserSpec
{
    [ProgramFact(Program, Remedy)]
    public async Task A_user_logs_in_sees_only_its_keys_and_is_told_when_its_access_ends()
    {
        _expectedError = "status of 40[13]";
        await Client.PutAsync("team/own", "value");
        await Client.PutAsync("foreign", "");
        await NodeWithUsers.AddUserAsync(Client, Markup, KeyRange.Prefix("team/"));
        var page = await browser.OpenAsync("#keys?prefix=foreign");
        await Expect(page.Locator("#keys a")).ToHaveTextAsync("foreign");
        await NodeWithUsers.EnableAsync(Client);
        await using var root = await browser.ConnectAsync(Principal.Root, NodeWithUsers.Password);
        try
        {
            await LogInAsync(page, "wrong");
            await Expect(page.Locator("#login-error")).ToContainTextAsync("the password is wrong");
            await LogInAsync(page, NodeWithUsers.Password);
            await Expect(page.Locator("#user")).ToHaveTextAsync(Markup);
            await Expect(page.Locator("#keys-error")).ToContainTextAsync("may not read");
            await page.ClickAsync("#keys-ranges a");
            await Expect(page.Locator("#keys a")).ToHaveTextAsync("own");

            await using (var user = await browser.ConnectAsync(Markup, NodeWithUsers.Password))
                await user.PutAsync("team/own", "signed");
            await page.ClickAsync(".top nav a[href^='#history']");
            await Expect(page.Locator("#history-error")).ToContainTextAsync("may not read");
            await page.ClickAsync("#history-ranges a");
            await Expect(page.Locator("#history .stamp .data")).ToHaveTextAsync(Markup);

            await page.ClickAsync(".top nav a[href^='#users']");
            await Expect(page.Locator("#users td")).ToHaveTextAsync([Markup, "password or certificate", Markup]);
            await Expect(page.Locator("#roles td")).ToHaveTextAsync([Markup, "read and write team/…"]);
            await Expect(page.Locator("#users-note")).ToContainTextAsync("Only the role root");
            await page.ClickAsync("#roles a");
            await Expect(page.Locator("#keys-view")).ToBeVisibleAsync();

            await page.ReloadAsync();
            await page.ClickAsync("#log-out");
            await LogInAsync(page, NodeWithUsers.Password);
            await page.ClickAsync("#keys-watch");
            await page.ClickAsync("#watch-form .primary");
            await Expect(page.Locator("#watch-status")).ToContainTextAsync("LIVE");
            await root.RevokeRoleAsync(Markup, Markup);
            await Expect(page.Locator("#watch-error")).ToContainTextAsync("may not read");

            await root.DeleteUserAsync(Markup);
            await page.ClickAsync(".top nav a[href^='#keys']");
            await Expect(page.Locator("#login-error")).ToContainTextAsync("Log in again");
            await page.ClickAsync(".top nav a[href^='#cluster']");
            await Expect(page.Locator("#health")).ToHaveTextAsync("Healthy");
        }
        finally
        {
            await root.DisableAuthAsync();
        }

        await Expect(page.Locator("#log-in")).ToBeHiddenAsync();
        await page.ClickAsync(".top nav a[href^='#users']");
        await Expect(page.Locator("#auth-off")).ToBeVisibleAsync();
        await Expect(page.Locator("#users td:first-child")).ToHaveTextAsync(Principal.Root);
        await Expect(page.Locator("#roles td:first-child")).ToHaveTextAsync([Markup, Principal.Root]);
    }

    [ProgramFact(Program, Remedy)]
    public async Task Logging_out_ends_the_logins_to_all_key_spaces_in_all_tabs()
    {
        string[] spaces = ["north", "south"];
        await Task.WhenAll(spaces.Select(name => Client.CreateSpaceAsync(
            name, new() { QuotaBytes = 16 * 1024 * 1024, Replicas = 1 }, new(Principal.Root, NodeWithUsers.Password))));
        try
        {
            var list = await browser.OpenAsync("#spaces");
            await Expect(list.Locator("#spaces tr:has-text('north')")).ToContainTextAsync("ready");
            await Expect(list.Locator("#spaces tr:has-text('north')")).Not.ToContainTextAsync("no authentication");
            var page = await list.RunAndWaitForPopupAsync(() => list.EvaluateAsync("void open('#spaces')"));
            foreach (var (tab, space) in new[] { (list, "north"), (page, "north"), (page, "south") })
            {
                await tab.GotoAsync($"{browser.UrlOf("node1")}spaces/{space}/#keys");
                await LogInAsync(tab, NodeWithUsers.Password, Principal.Root);
                await Expect(tab.Locator("#user")).ToHaveTextAsync(Principal.Root);
            }

            await page.ClickAsync("#log-out");
            await Expect(page.Locator("#login-view")).ToBeVisibleAsync();
            await page.GoBackAsync();

            await Expect(page.Locator("#space")).ToHaveTextAsync("Space north");
            await Expect(page.Locator("#login-view")).ToBeVisibleAsync();
            await Expect(list.Locator("#login-view")).ToBeVisibleAsync();

            // Playwright turns off the cache from which Back revives a page, so its event is imitated.
            await LogInAsync(page, NodeWithUsers.Password, Principal.Root);
            await Expect(page.Locator("#user")).ToHaveTextAsync(Principal.Root);
            await page.EvaluateAsync(
                "sessionStorage.clear(); dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))");
            await Expect(page.Locator("#login-view")).ToBeVisibleAsync();
        }
        finally
        {
            Assert.Empty(await browser.ClosePagesAsync());
            await Task.WhenAll(spaces.Select(name => Client.DeleteSpaceAsync(name, name)));
        }
    }

    [ProgramFact(Program, Remedy)]
    public Task A_client_certificate_logs_in_and_is_back_after_a_login_by_password() =>
        WithCertificateAsync(async (page, _) =>
        {
            await Expect(page.Locator("#user")).ToHaveTextAsync("holder");
            await Expect(page.Locator("#keys a")).ToHaveTextAsync(["own/", "shared/"]);
            await Expect(page.Locator("#log-out")).ToBeHiddenAsync();

            await page.ClickAsync("#log-in");
            await LogInAsync(page, NodeWithUsers.Password, Principal.Root);
            await Expect(page.Locator("#keys a")).ToHaveTextAsync(["own/", NodeWithUsers.Private, "shared/"]);
            await page.ClickAsync("#log-out");

            await Expect(page.Locator("#user")).ToHaveTextAsync("holder");
            await Expect(page.Locator("#keys a")).ToHaveTextAsync(["own/", "shared/"]);
        });

    [ProgramFact(Program, Remedy)]
    public Task Edits_are_offered_only_where_the_user_may_write() => WithCertificateAsync(async (page, url) =>
    {
        await Expect(page.Locator("#served-by")).ToContainTextAsync("read-write");
        var offered = page.Locator("main .edit-only:visible");
        foreach (var (prefix, mayWrite) in new[] { ("own/", true), ("shared/", false) })
        {
            await page.GotoAsync($"{url}#keys?prefix={prefix}&key={prefix}key");
            await Expect(page.Locator("#key pre")).ToHaveTextAsync(prefix);
            await Expect(offered).ToHaveTextAsync(mayWrite ? ["New key", "Edit", "Delete"] : Array.Empty<string>());
            await page.ClickAsync("#key a:text-is('History')");
            await Expect(page.Locator("#diff ins")).ToHaveTextAsync(prefix);
            await Expect(offered).ToHaveTextAsync(mayWrite ? ["Take back…", "Restore…"] : Array.Empty<string>());
        }
    });

    // Opens the keys of a node with TLS as the user "holder", who may write own/ and only read shared/.
    private async Task WithCertificateAsync(Func<IPage, string, Task> use)
    {
        var (node, port) = (new NodeWithUsers(), Ports.Next());
        await node.InitializeAsync();
        try
        {
            await NodeWithUsers.AddUserAsync(node.Root, "holder", KeyRange.Prefix("own/"));
            await node.Root.GrantPermissionAsync("holder", PermissionType.Read, KeyRange.Prefix("shared/"));
            foreach (var prefix in (string[])["own/", "shared/"]) await node.Root.PutAsync($"{prefix}key", prefix);
            await using var endpoint = await HttpEndpoint.StartAsync(
                node.Own($"http {{ enabled = on, port = {port}, console = read-write }}"), _ => { });
            var (origin, files) = ($"https://127.0.0.1:{port}", node.TlsOf("holder"));
            var page = await browser.OpenAsync($"{origin}/#keys", options: new()
            {
                // Playwright has no option to trust a CA.
                IgnoreHTTPSErrors = true,
                ClientCertificates = [new() { Origin = origin, CertPath = files.Certificate, KeyPath = files.Key }],
            });
            await use(page, $"{origin}/");
            Assert.Empty(await browser.ClosePagesAsync());
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    private static async Task LogInAsync(IPage page, string password, string name = Markup)
    {
        await page.FillAsync("#login-name", name);
        await page.FillAsync("#login-password", password);
        await page.ClickAsync("#login-fields .primary");
    }
}
