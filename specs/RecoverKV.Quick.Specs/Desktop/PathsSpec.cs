using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Deployment;

namespace RecoverKV.Specs.Desktop;

public sealed class PathsSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("init ~/x --from-etcd ~/x ~/x", "init HOME --from-etcd HOME HOME")]
    [InlineData("put ~/x --file ~/x", "put ~/x --file HOME")]
    [InlineData("--cacert=~/x put ~/x a=~/x --key:~/x", "put --cacert HOME ~/x a=~/x --key HOME")]
    [InlineData("scan --from=~/x --password-file ~/x", "scan --from ~/x --password-file HOME")]
    [InlineData("lock ~/x --profile ~/x -- echo ~/x", "lock ~/x --profile HOME -- echo ~/x")]
    [InlineData("rescue ~/x ~/x ~x", "rescue HOME HOME ~x")]
    [InlineData("pool restore ~/x ./~/x", "pool restore HOME ./~/x")]
    public void A_tilde_is_expanded_in_paths_only(string line, string expected)
    {
        var home = Environment.GetFolderPath(
            Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
        var root = Cli.NewProgram(new Terminal(Stream.Null, Stream.Null, TextWriter.Null));
        var parsed = Cli.Parse(root, line.Split(' '));
        Assert.Equal(
            expected.Split(' ').Select(word => word == "HOME" ? Path.Combine(home, "x") : word),
            parsed.Tokens.Select(token => token.Value));
    }

    [Theory]
    [InlineData("""data = "C:\data\new" """)]
    [InlineData("""data = "C:\temp\new" """)]
    [InlineData("""data = "C:\users" """)]
    [InlineData("""data = "C:\t" """)]
    [InlineData("""data = "C:\temp\" """)]
    [InlineData("""data = "\\nas\share" """)]
    [InlineData("""data = C:\data""")]
    [InlineData("""archive.url = "D:\backups" """)]
    [InlineData("""archive.key-file = "D:\ring" """)]
    public void A_Windows_path_with_single_backslashes_is_explained(string setting) =>
        Assert.Contains(WindowsPath.Advice, Assert.Throws<InvalidSettingsException>(() => With(setting)).Message);

    [Fact]
    public void The_other_forms_keep_their_backslashes()
    {
        var expected = Path.GetFullPath(@"C:\temp\new");
        Assert.Equal(expected, With("""data = "C:\\temp\\new" """).Data);
        Assert.Equal(expected, With(""""data = """C:\temp\new""" """").Data);
        Assert.Equal(Path.GetFullPath("e"), With("data =\te\t\r").Data);
        Assert.Equal(expected, With("data = d", @"recoverkv.data=C:\temp\new").Data);
    }

    [Theory]
    [InlineData("aux")]
    [InlineData("com1.rkv")]
    public void A_name_that_was_escaped_on_Windows_is_found_everywhere(string name)
    {
        var path = DeviceNames.Combine(_folder.Path, name, isWindows: true);
        Assert.Equal(_folder.File($"_{name}"), path);
        Assert.Equal(name, DeviceNames.Unescape($"_{name}"));
        Directory.CreateDirectory(path);
        Assert.Equal(path, DeviceNames.Combine(_folder.Path, name));
        Assert.Equal(_folder.File("auxiliary"), DeviceNames.Combine(_folder.Path, "auxiliary", isWindows: true));
    }

    [LinuxFact]
    public void Data_under_the_name_of_a_device_stays_in_use()
    {
        Directory.CreateDirectory(DeviceNames.Combine(_folder.Path, "aux.1", isWindows: false));
        Assert.Equal(_folder.File("aux.1"), DeviceNames.Combine(_folder.Path, "aux.1", isWindows: true));
    }

    [Fact]
    public void The_default_profile_is_a_plain_file_that_refers_to_another()
    {
        var (file, profile) = (_folder.File("config", "default"), _folder.File("né ${w}"));
        File.WriteAllText(profile, "cacert = ca.pem");
        DefaultProfile.Set(file, profile);
        Assert.Null(new FileInfo(file).LinkTarget);
        Assert.Equal(_folder.File("ca.pem"), Profile.Load(file).PathOf("cacert"));
        DefaultProfile.Set(file, file);
        Assert.Contains("without that key", Assert.Throws<UsageException>(() => Profile.Load(file)).Message);
    }

    [LinuxFact]
    public void A_link_is_followed_and_is_replaced_without_harm_to_its_target()
    {
        var (link, one, two) = (_folder.File("default"), _folder.File("one"), _folder.File("two"));
        File.WriteAllText(one, "contact = a");
        File.WriteAllText(two, "contact = b");
        File.CreateSymbolicLink(link, one);
        Assert.Equal(one, Profile.Load(link).File);
        DefaultProfile.Set(link, two);
        Assert.Equal(("b", "a"), (Profile.Load(link).Contact, Profile.Load(one).Contact));
    }

    private static NodeSettings With(string setting, params string[] options) => NodeConfig.Of(
        $"recoverkv {{ node = a, members = [\"a@127.0.0.1:1\"], data = d }}\nrecoverkv.{setting}\n", options);
}
