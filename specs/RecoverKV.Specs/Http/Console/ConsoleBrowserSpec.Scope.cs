using RecoverKV.Client;
using RecoverKV.Server.Http.WebConsole;
using static Microsoft.Playwright.Assertions;

namespace RecoverKV.Specs.Http.WebConsole;

// Which keys and leases a view covers.
public sealed partial class ConsoleBrowserSpec
{
    [ProgramFact(Program, Remedy)]
    public async Task A_lock_is_shown_although_its_lease_is_on_a_later_page()
    {
        var leases = await Task.WhenAll(Enumerable.Range(1_000_000, LeaseList.Rows + 1)
            .Select(id => Client.GrantLeaseAsync(TimeSpan.FromMinutes(1), id)));
        try
        {
            await Client.PutAsync($"nightly/{leases[^1].Id:x}", "", new PutOptions { Lease = leases[^1].Id });

            var page = await browser.OpenAsync("#leases");

            await Expect(page.Locator("#leases tr")).ToHaveCountAsync(LeaseList.Rows);
            await Expect(page.Locator("#leases")).Not.ToContainTextAsync("nightly");
            await Expect(page.Locator("#locks a")).ToHaveTextAsync("nightly");
        }
        finally
        {
            await Task.WhenAll(leases.Select(lease => lease.DisposeAsync().AsTask()));
        }
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_watch_runs_only_on_the_prefix_that_its_field_shows()
    {
        var page = await browser.OpenAsync("#watch?prefix=first/");
        var (field, status) = (page.Locator("#watch-prefix"), page.Locator("#watch-status"));
        await page.ClickAsync("#watch-form .primary");
        await Expect(status).ToHaveTextAsync("LIVE Watching first/");

        await field.FillAsync("second/");
        await Expect(status).ToHaveTextAsync("STOPPED");
        await page.ClickAsync("#watch-form .primary");
        await Expect(status).ToHaveTextAsync("LIVE Watching second/");

        await page.ClickAsync(".top nav a[href^='#keys']");
        await Client.PutAsync("second/meanwhile", "");
        await page.ClickAsync(".top nav a[href^='#watch']");
        await Expect(page.Locator("#changes a")).ToBeVisibleAsync();
        await Expect(field).ToHaveValueAsync("second/");
        await Expect(status).ToHaveTextAsync("LIVE Watching second/");

        await page.ClickAsync(".top nav a[href^='#keys']");
        await page.ClickAsync("#keys-watch");
        await Expect(field).ToHaveValueAsync("");
        await Expect(status).ToHaveTextAsync("STOPPED");
        await Expect(page.Locator("#changes tr")).ToHaveCountAsync(0);
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_revert_without_a_prefix_needs_the_user_to_choose_all_keys()
    {
        var revision = (await Client.PutAsync("unscoped", "")).Revision;
        var page = await browser.OpenAsync($"#history?revision={revision}");

        await page.ClickAsync("#revision-undo");
        await Expect(page.Locator("#revert-summary")).ToHaveTextAsync("Deletes 1 key.");
        await Expect(page.Locator("#revert-dialog .danger")).ToBeDisabledAsync();
        await page.CheckAsync("#revert-all");
        await page.ClickAsync("#revert-dialog .danger");

        await Expect(page.Locator("#revert-summary")).ToHaveTextAsync("Deleted 1 key.");
    }
}
