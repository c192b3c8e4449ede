using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Host.Commands;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>Passwords and secrets as editors save them.</summary>
public sealed class SavedPasswordsSpec
{
    [Theory]
    [InlineData("se cret")]
    [InlineData("\uFEFFse cret\r\n\r\n")]
    [InlineData("se cret\r")]
    public void A_mark_and_a_line_ending_are_not_part_of_it(string text) =>
        Assert.Equal("se cret", PasswordInput.FromFile("-", new MemoryStream(Encoding.UTF8.GetBytes(text))));

    // U+010A has the byte of a line feed.
    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16be")]
    [InlineData("utf-32")]
    public void A_wide_encoding_is_read_up_to_the_end_of_the_line(string encoding)
    {
        const string password = "se\u010Aret";
        using var input = new MemoryStream([.. Encoding.GetEncoding(encoding).GetBytes($"\uFEFF{password}\r\n"), 7]);
        Assert.Equal((password, 7), (PasswordInput.FromFile("-", input), input.ReadByte()));
    }

    [Theory]
    [InlineData("secret \n", "utf-8", "the new password ends with a space")]
    [InlineData("\tsecret\n", "utf-8", "the new password starts with a tab")]
    [InlineData("se\u00A0cret\n", "utf-8", "the new password contains a no-break space")]
    [InlineData("secret\rnote\r", "utf-8", "the new password contains a carriage return")]
    [InlineData("sec\0ret\n", "utf-8", "has a NUL byte")]
    [InlineData("secret\n", "utf-16", "without a byte order mark")]
    [InlineData("secret\n", "utf-16be", "without a byte order mark")]
    [InlineData("s\u00E9cret\n", "latin1", "is not valid UTF-8")]
    public async Task A_new_password_that_nobody_could_type_is_refused(string text, string encoding, string reason)
    {
        await using var cluster = new FakeCluster();
        using var terminal = new TestTerminal(Encoding.GetEncoding(encoding).GetBytes(text));
        var code = await TestedCli.RunAsync(
            ["user", "add", "app", "--new-password-file", "-", "-c", cluster.ContactPoints[0]], terminal.Terminal);
        Assert.Contains(reason, terminal.Error, StringComparison.Ordinal);
        Assert.Equal(2, code);
    }

    [Fact]
    public async Task A_failed_login_names_a_stray_character()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        const string login = "--user root --password-file -";
        foreach (var line in new[] { "user add root", "user grant-role root root", $"auth enable {login}" })
            Assert.Equal(0, (await RunAsync(line, "secret\r\n")).Code);

        var run = await RunAsync($"put k v {login}", "secret \r\n");

        Assert.Contains("; the password ends with a space", run.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Denied, run.Code);

        Task<CommandRun> RunAsync(string line, string input) =>
            CommandRun.OfAsync([.. line.Split(' '), "--contact", cluster.Endpoints], input);
    }

    [Fact]
    public void A_secret_with_a_stray_character_gets_a_warning()
    {
        var settings = NodeSettings.FromText(
            "recoverkv { node = a, members = [\"a@127.0.0.1:1\"], data = d, secret = \"0123456789abcdef\u200B\" }");
        Assert.StartsWith(
            "recoverkv.secret: it ends with an invisible", Assert.Single(settings.Warnings), StringComparison.Ordinal);
    }
}
