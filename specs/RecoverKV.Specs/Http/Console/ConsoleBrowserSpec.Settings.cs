using RecoverKV.Client;
using RecoverKV.Server.Http.WebConsole;
using static Microsoft.Playwright.Assertions;

namespace RecoverKV.Specs.Http.WebConsole;

// Settings as `recoverkv apply` stores them, and their differences.
public sealed partial class ConsoleBrowserSpec
{
    [ProgramFact(Program, Remedy)]
    public async Task A_null_setting_is_shown_as_null_and_edited_as_text()
    {
        const string key = "null/Port", shown = "null (the byte 0xFF)";
        var watch = await browser.OpenAsync("#watch?prefix=null/");
        await watch.ClickAsync("#watch-form .primary");
        await Expect(watch.Locator("#watch-status")).ToContainTextAsync("LIVE");
        await Client.PutAsync(key, new byte[] { 0xff });
        await Expect(watch.Locator("#changes .null")).ToHaveTextAsync(shown);
        var page = await browser.OpenAsync($"#keys?prefix=null/&key={key}");
        await Expect(page.Locator("#key pre.null")).ToHaveTextAsync(shown);

        Assert.Equal([0xff], await EditAsync(2, () => Expect(page.Locator("#put-null")).ToBeCheckedAsync()));
        Assert.Equal("8080"u8.ToArray(), await EditAsync(3, () => page.Keyboard.TypeAsync("8080")));
        Assert.Equal([0xff], await EditAsync(4, () => page.CheckAsync("#put-null")));
        Assert.Empty(await EditAsync(5, () => page.UncheckAsync("#put-null")));

        await page.ClickAsync("#key a:text-is('History')");
        await Expect(page.Locator("#diff del")).ToHaveTextAsync([shown]);
        await page.Locator("#history a").Nth(1).ClickAsync();
        await Expect(page.Locator("#diff :is(del, ins)")).ToHaveTextAsync(["8080", shown]);

        async Task<byte[]> EditAsync(int version, Func<Task> edit)
        {
            await page.ClickAsync("#key >> text=Edit");
            await edit();
            await page.ClickAsync("#put-dialog .primary");
            await Expect(page.Locator("#key")).ToContainTextAsync($"Version{version}");
            return (await Client.GetAsync(key)).Version!.Value.ToArray();
        }
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_slash_in_the_name_of_a_setting_makes_no_folder()
    {
        byte[] section = [.. "routes/"u8, 0xff, .. "/api"u8, 0xff, .. "/v1/"u8];
        byte[] key = [.. section, .. "text"u8, 0xff, .. "/html"u8];
        await Client.PutAsync(key, "on");
        var page = await browser.OpenAsync("#keys?prefix=routes/");

        await Expect(page.Locator("#keys a")).ToHaveTextAsync([@"\/api\/v1/"]);
        await page.ClickAsync("#keys a");
        await Expect(page.Locator("#keys a:not(.group)")).ToHaveTextAsync([@"text\/html"]);
        await Expect(page.Locator("#keys-path a")).ToHaveTextAsync(["All keys", "routes/", @"\/api\/v1/"]);

        await page.ClickAsync("#key-new");
        await page.Keyboard.PressAsync("End");
        await page.Keyboard.TypeAsync("text\\/css\n");
        await Expect(page.Locator("#keys a")).ToHaveTextAsync([@"text\/css", @"text\/html"]);
        byte[] created = [.. section, .. "text"u8, 0xff, .. "/css"u8];
        Assert.NotNull((await Client.GetAsync(created)).Version);
    }

    [ProgramFact(Program, Remedy)]
    public async Task The_one_changed_field_of_two_long_JSON_values_is_in_view()
    {
        // The first is compared by its fields, and the second is too large for that.
        foreach (var length in (int[])[2 * KeyVersions.MaxLineLength, JsonFields.MaxValueBytes])
        {
            var (key, filler) = ($"long/{length}", new string('x', length));
            foreach (var port in (int[])[1111, 2222])
                await Client.PutAsync(key, $$"""{"a":"{{filler}}","db":"{{filler}};port={{port}};{{filler}}"}""");

            var page = await browser.OpenAsync($"#history?key={key}");

            await Expect(page.Locator("#diff del")).ToContainTextAsync(";port=1111;");
            await Expect(page.Locator("#diff ins")).ToContainTextAsync(";port=2222;");
            Assert.True(await page.Locator("#diff").EvaluateAsync<bool>("it => it.scrollHeight <= it.clientHeight"));
        }
    }
}
