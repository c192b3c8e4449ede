using System.CommandLine;
using System.Text;
using RecoverKV.Host;
using RecoverKV.Host.Commands;

namespace RecoverKV.Specs.Host;

[Collection(nameof(ProcessWide))]
public sealed class ProfileSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<string, string?> _environment = [];

    public ProfileSpec()
    {
        Set(Profile.Variable, null);
        Set("XDG_CONFIG_HOME", _folder.File("config"));
    }

    public void Dispose()
    {
        foreach (var (name, value) in _environment) Environment.SetEnvironmentVariable(name, value);
        _folder.Dispose();
    }

    [LinuxFact]
    public async Task The_default_profile_applies_only_if_it_was_asked_for_and_follows_further_nodes()
    {
        await InitAsync("one", "a@10.0.0.1");
        Assert.Equal((null, null), Resolve());

        await InitAsync("one", "--make-default");
        await InitAsync("one", "b@10.0.0.2");

        Assert.Equal(("10.0.0.1:4051,10.0.0.2:4051", AdminOf("one")), Resolve());
        Assert.Equal((null, null), Resolve("--profile", "none"));
        Assert.Null(Resolve(anyProfile: false).Contact);
    }

    [Fact]
    public async Task Options_and_variables_override_a_profile_but_variables_not_one_that_is_named()
    {
        await InitAsync("one", "a@10.0.0.1");
        await InitAsync("two", "a@10.0.0.2");
        Set(Profile.Variable, _folder.File("one/admin"));

        Assert.Equal(("10.0.0.9:4051", AdminOf("one")), Resolve("-c", "10.0.0.9"));
        Assert.Null(Resolve("--cacert", _folder.File("two/authority.pem")).Certificate);
        Set(Contacts.Variable, "10.0.0.8");
        Set("RECOVERKV_CACERT", _folder.File("missing.pem"));
        Assert.Equal(("10.0.0.2:4051", AdminOf("two")), Resolve("--profile", _folder.File("two/admin/profile.conf")));
        Set("RECOVERKV_CACERT", null);
        Assert.Equal(("10.0.0.8:4051", AdminOf("one")), Resolve());
    }

    [LinuxFact]
    public async Task A_default_whose_directory_is_gone_is_an_error()
    {
        await InitAsync("one", "a@10.0.0.1", "--make-default");
        Directory.Delete(_folder.File("one"), recursive: true);
        Assert.Contains("one/admin/profile.conf", Assert.Throws<UsageException>(() => Resolve()).Message);
    }

    [LinuxFact]
    public async Task Up_warns_that_commands_go_to_another_cluster()
    {
        // The invalid setting ends the command before it starts nodes.
        string[] up = ["up", "--data", _folder.File("data"), "--set", "recoverkv.lease=never"];
        Assert.DoesNotContain("profile", (await CommandRun.OfAsync(up)).Error);
        await InitAsync("one", "a@10.0.0.1", "--make-default");
        Assert.Contains("set RECOVERKV_PROFILE=none", (await CommandRun.OfAsync(up)).Error);
    }

    [Fact]
    public void A_profile_may_be_saved_as_UTF_16_with_CRLF()
    {
        File.WriteAllText(_folder.File("p"), "# Ours\r\ncontact = \"db1, db2:7\"\r\n", Encoding.Unicode);
        Assert.Equal(("db1:4051,db2:7", null), Resolve("--profile", _folder.File("p")));
    }

    [Theory]
    [InlineData("", "has no settings")]
    [InlineData("contacts = a", "unknown key \"contacts\"")]
    [InlineData("contact { a = 1 }", "contact: expected a list")]
    [InlineData("contact = []", "contact: expected a list")]
    [InlineData("contact = [\"a:b\"]", "contact: ")]
    [InlineData("cacert = gone.pem", "gone.pem")]
    public void An_invalid_profile_is_named(string text, string message)
    {
        File.WriteAllText(_folder.File("mine.conf"), text);
        var refusal = Assert.Throws<UsageException>(() => Resolve("--profile", _folder.File("mine.conf")));
        Assert.Contains(message, refusal.Message);
        Assert.Contains("mine.conf", refusal.Message);
    }

    private static (string? Contact, string? Certificate) Resolve(params string[] args) => Resolve(true, args);

    private static (string? Contact, string? Certificate) Resolve(bool anyProfile, params string[] args)
    {
        var contact = Contacts.NewOption("");
        var command = new Command("any") { contact };
        var tls = new TlsArguments(command);
        var parsed = command.Parse(args);
        var nodes = Contacts.Given(parsed, contact, tls, anyProfile);
        return (nodes is null ? null : string.Join(',', nodes), tls.Read(parsed)?.Certificate);
    }

    private string AdminOf(string cluster) => Path.GetFullPath(_folder.File($"{cluster}/admin/admin.pem"));

    private async Task InitAsync(string cluster, params string[] args) =>
        Assert.Equal(ExitCode.Done, (await CommandRun.OfAsync(["init", _folder.File(cluster), .. args])).Code);

    private void Set(string name, string? value)
    {
        _environment.TryAdd(name, Environment.GetEnvironmentVariable(name));
        Environment.SetEnvironmentVariable(name, value);
    }
}
