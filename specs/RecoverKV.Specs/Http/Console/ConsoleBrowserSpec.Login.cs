using Microsoft.Playwright;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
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

    private static async Task LogInAsync(IPage page, string password)
    {
        await page.FillAsync("#login-name", Markup);
        await page.FillAsync("#login-password", password);
        await page.ClickAsync("#login-fields .primary");
    }
}
