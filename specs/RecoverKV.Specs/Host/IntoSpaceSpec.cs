using RecoverKV.Specs.Etcd.Migration;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Host;

/// <summary><c>restore</c> and <c>import</c> with <c>--into-space</c>.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class IntoSpaceSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_backup_and_the_archive_of_a_space_become_new_spaces()
    {
        var (file, archive, keys) = (_folder.File("a.rkv"), _folder.File("archive"), _folder.File("keys"));
        Directory.CreateDirectory(archive);
        Succeeds(await CommandRun.OfAsync(["archive", "keygen", keys]));
        await using var pool = await TestPool.StartAsync(
            1, 0, $$"""archive { url = "{{archive}}", key-file = "{{keys}}", interval = 1s }""".Replace('\\', '/'));
        await pool.CreateAsync("a");
        Succeeds(await pool.RunAsync("put k tenant --space a"));
        Succeeds(await pool.RunAsync($"backup {file} --space a"));
        await Poll.UntilAsync(
            () => CommandRun.OfAsync(["dump", "-", "--from", archive, "--key-file", keys, "--space", "a"]),
            run => run.Output.Contains("tenant", StringComparison.Ordinal));

        Succeeds(await pool.RunAsync($"restore {file} --into-space b --quota 16MiB"));
        Succeeds(await pool.RunAsync($"restore {archive} --key-file {keys} --space a --into-space c --quota 16MiB"));

        Assert.Equal("tenant", (await pool.RunAsync("get k --space b")).Output.Trim());
        Assert.Equal("tenant", (await pool.RunAsync("get k --space c")).Output.Trim());
        var again = await pool.RunAsync($"restore {file} --into-space b");
        Assert.Contains("already exists", again.Error, StringComparison.Ordinal);

        var replica = Directory.CreateDirectory(_folder.File("old", "node1", "spaces", "a.1")).FullName;
        await CommandRun.OfAsync(["restore", file, _folder.File("old")]);
        Assert.True(Directory.Exists(replica));
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task An_etcd_becomes_a_space()
    {
        using var etcd = await SourceEtcd.StartAsync();
        await etcd.Client.PutAsync("k", "imported");
        await using var pool = await TestPool.StartAsync(1);

        Succeeds(await pool.RunAsync($"import --etcd {etcd.Url} --into-space a --quota 16MiB"));

        Assert.Equal("imported", (await pool.RunAsync("get k --space a")).Output.Trim());
        Assert.Empty((await pool.RunAsync("get k")).Output);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task An_etcd_with_authentication_becomes_a_closed_space_that_has_an_administrator()
    {
        using var etcd = await SourceEtcd.StartAsync("--bcrypt-cost", "4");
        await etcd.Client.PutAsync("k", "imported");
        string[] commands =
        [
            "role add all", "role grant-permission all read  --prefix", "user add root:p", "user add reader:p",
            "user grant-role reader all", "auth enable",
        ];
        foreach (var command in commands) await SourceEtcd.EtcdctlAsync(etcd.Url, command.Split(' '));
        await File.WriteAllTextAsync(_folder.File("p"), "p");
        await using var pool = await TestPool.StartAsync(1);
        var password = $"--password-file {_folder.File("p")}";
        var import = $"import --etcd {etcd.Url} {password} --quota 16MiB --into-space";

        Succeeds(await pool.RunAsync($"{import} a --user root"));
        Assert.Contains("--admin", (await pool.RunAsync($"{import} b --user reader")).Error, StringComparison.Ordinal);
        Succeeds(await pool.RunAsync(
            $"{import} b --user reader --admin root --admin-password-file {_folder.File("p")}"));

        foreach (var get in new[] { "get k --space a", "get k --space b" })
        {
            Assert.Equal(RecoverKV.Host.ExitCode.Denied, (await pool.RunAsync(get)).Code);
            Assert.Equal("imported", (await pool.RunAsync($"{get} --user root {password}")).Output.Trim());
        }
    }

    [Theory]
    [InlineData("restore a.rkv dir --into-space a", "cannot be used with DIR")]
    [InlineData("restore a.rkv dir --quota 1GiB", "--quota requires --into-space")]
    [InlineData("restore a.rkv dir --space a", "use --into-space")]
    [InlineData("stop node1 --space a", "does not apply to a single key space")]
    [InlineData("bench mixed --space a", "only the default space")]
    public async Task Options_that_do_not_apply_are_refused(string line, string error) =>
        Assert.Contains(error, (await CommandRun.OfAsync(line.Split(' '))).Error, StringComparison.Ordinal);

    private static void Succeeds(CommandRun run) => Assert.True(run.Code == 0, run.Error);
}
