using RecoverKV.Client;
using RecoverKV.Host.Commands.Data;
using static Microsoft.Playwright.Assertions;

namespace RecoverKV.Specs.Http.WebConsole;

// History and revert.
public sealed partial class ConsoleBrowserSpec
{
    [ProgramFact(Program, Remedy)]
    public async Task A_key_is_found_within_a_large_delete_and_one_of_two_compared_versions_is_restored()
    {
        const string key = $"lost/z{Markup}\n", first = $"same\n{Markup}\u202e\n";
        var good = (await Client.PutAsync(key, first)).Revision;
        var bad = (await Client.PutAsync(key, "same\nwrong\n")).Revision;
        await Task.WhenAll(Enumerable.Range(0, 120).Select(i => Client.PutAsync($"lost/{i}", "")));
        await Client.DeleteAsync(KeyRange.Prefix("lost/"));
        var page = await browser.OpenAsync("#keys?prefix=lost/");

        await page.ClickAsync("#keys-history");
        await Expect(page.Locator("#history tr").First).ToContainTextAsync("DELETED 121 keys");
        await Expect(page.Locator("#history-window")).ToContainTextAsync("goes back to revision");
        await page.FillAsync("#changed-prefix", "lost/z");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#changed a")).ToHaveTextAsync([$@"lost/z{Markup}\n"]);
        await page.ClickAsync("#changed a");
        await Expect(page.Locator("#version-to")).ToContainTextAsync("The key did not exist.");
        await page.SelectOptionAsync("#version-from select", $"{good}");
        await page.SelectOptionAsync("#version-to select", $"{bad}");
        await Expect(page.Locator("#diff ins")).ToHaveTextAsync(["wrong"]);
        await Expect(page.Locator("#diff del")).ToHaveTextAsync([$@"{Markup}\u202e"]);
        await page.ClickAsync("#version-from button");
        await page.ClickAsync("#revert-dialog .danger");

        await Expect(page.Locator("#revert-summary")).ToHaveTextAsync("Restored 1 key.");
        await Expect(page.Locator("#history .badge")).ToHaveTextAsync(["CREATED", "DELETED", "CHANGED", "CREATED"]);
        await Expect(page.Locator("main img, dialog img")).ToHaveCountAsync(0);
        Assert.Equal(first, (await Client.GetAsync(key)).Text);
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_changed_field_is_seen_and_its_prefix_returns_to_a_revision()
    {
        var good = (await Client.PutAsync("return/db", """{"host":"a","pool":{"size":10}}""")).Revision;
        await Client.PutAsync("return/db", """{"host":"a","pool":{"size":1}}""");
        await Client.PutAsync("return/new", "");
        await Client.PutAsync("returned", "outside");
        var page = await browser.OpenAsync("#history?key=return/db");
        await Expect(page.Locator("#diff :is(del, ins)")).ToHaveTextAsync(["pool.size: 10", "pool.size: 1"]);
        await Expect(page.Locator("#revision-return")).ToBeHiddenAsync();

        page = await browser.OpenAsync($"#history?prefix=return/&revision={good}");
        await page.ClickAsync("#revision-return");
        await Expect(page.Locator("#revert-summary p")).ToHaveTextAsync(["Restores 1 key.", "Deletes 1 key."]);
        Assert.NotNull((await Client.GetAsync("return/new")).Version);
        await page.ClickAsync("#revert-dialog .danger");

        await Expect(page.Locator("#revert-summary p")).ToHaveTextAsync(["Restored 1 key.", "Deleted 1 key."]);
        Assert.Equal(
            ["""{"host":"a","pool":{"size":10}}""", "outside"],
            await Client.ScanAsync(KeyRange.Prefix("return")).Select(item => item.Text).ToListAsync());
    }

    [ProgramFact(Program, Remedy)]
    public async Task Spaces_at_the_ends_of_a_key_are_shown_as_escapes_that_name_it()
    {
        foreach (var key in (string[])["ends/ a", "ends/a b", "ends/a b ", "ends/b\u00a0"])
            await Client.PutAsync(key, $"[{key}]");
        var page = await browser.OpenAsync("#keys?prefix=ends/");

        await Expect(page.Locator("#keys a")).ToHaveTextAsync([@"\x20a", "a b", @"a b\x20", @"b\u00a0"]);
        await page.Locator("#keys a").Nth(2).ClickAsync();
        await Expect(page.Locator("#key h2")).ToHaveTextAsync(@"ends/a b\x20");
        await page.ClickAsync("#key a:text-is('History')");
        await Expect(page.Locator("#history-prefix")).ToHaveValueAsync(@"ends/a b\x20");
        page = await browser.OpenAsync(@"#history?key=ends/a b\x20");
        await Expect(page.Locator("#diff ins")).ToHaveTextAsync("[ends/a b ]");
    }

    [ProgramFact(Program, Remedy)]
    public async Task The_command_line_reads_the_times_and_revisions_that_are_shown()
    {
        await Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => Client.PutAsync("pasted", "")));
        var entry = (await Client.GetHistoryAsync(new() { Range = KeyRange.Only("pasted"), Limit = 1 })).Entries[0];

        foreach (var zone in (string[])["America/St_Johns", "Asia/Kathmandu", "UTC"])
        {
            var page = await browser.OpenAsync("#history?key=pasted", options: new() { TimezoneId = zone });
            await Expect(page.Locator("#revision-title")).ToHaveTextAsync($"Revision {entry.Revision}");
            var time = await page.Locator("#revision-facts dd").First.InnerTextAsync();
            Assert.Equal(entry.Time, PastedTime.Parse(time, DateTimeOffset.UtcNow));
        }
    }

    [ProgramFact(Program, Remedy)]
    public async Task Neither_form_of_revert_overwrites_a_write_that_the_page_has_not_shown()
    {
        foreach (var key in (string[])["back/a", "back/b"]) await Client.PutAsync(key, "old");
        await Client.DeleteAsync(KeyRange.Prefix("back/"));
        var page = await browser.OpenAsync("#history?prefix=back/");
        var summary = page.Locator("#revert-summary p");

        await page.ClickAsync("#revision-undo");
        await Expect(summary).ToHaveTextAsync(["Restores 2 keys."]);
        await Client.PutAsync("back/b", "corrected");
        await page.ClickAsync("#revert-dialog .danger");
        await Expect(summary).ToHaveTextAsync(["Restored 1 key.", "Left 1 key alone that changed since."]);
        await Expect(page.Locator("#revert-keys .data")).ToHaveTextAsync("back/b");

        page = await browser.OpenAsync("#history?key=back/b");
        await Expect(page.Locator("#diff ins")).ToHaveTextAsync("corrected");
        await Client.PutAsync("back/b", "unseen");
        await page.ClickAsync("#version-to button");
        await Expect(page.Locator("#revert-summary")).ToContainTextAsync("Leaves 1 key alone");
        await Expect(page.Locator("#revert-dialog .danger")).ToBeHiddenAsync();
        await Expect(page.Locator("#diff ins")).ToHaveTextAsync("unseen");
        await page.Keyboard.PressAsync("Escape");
        await page.ClickAsync("#version-from a");
        await Expect(page.Locator("#key pre")).ToHaveTextAsync("corrected");
    }
}
