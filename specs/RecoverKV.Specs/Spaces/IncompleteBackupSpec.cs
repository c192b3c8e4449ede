using RecoverKV.Client;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Host;
using static RecoverKV.Specs.Archive.PoolBackupSpec;

namespace RecoverKV.Specs.Spaces;

/// <summary>A backup of the default space does not pass for one of the whole pool.</summary>
public sealed class IncompleteBackupSpec : IDisposable
{
    private const string Job = "--user job --password-file";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Without_a_named_space_the_file_is_written_and_the_command_fails()
    {
        await using var pool = await TestPool.StartAsync(1);
        Succeeds(await pool.RunAsync($"backup {PathOf("before")}"));
        foreach (var space in (string[])["a", "b", "deleted"]) await pool.CreateAsync(space, 1);
        await pool.Admin.DeleteSpaceAsync("deleted", "deleted");

        var run = await pool.RunAsync($"backup {PathOf("file")} --json");
        Fails(1, "lacks the key spaces a, b;", run);
        Assert.Contains("\"otherSpaces\":[\"a\",\"b\"]", run.Output);
        var verified = await CommandRun.OfAsync(["verify", PathOf("file")]);
        Assert.Equal(0, verified.Code);
        Assert.Contains("lacks the key spaces a, b", verified.Error);

        using var terminal = new TestTerminal();
        Assert.Equal(1, await TestedCli.RunAsync(["backup", "-", "-c", pool.Endpoints], terminal.Terminal));
        Assert.Contains("lacks the key spaces a, b;", terminal.Error);

        Succeeds(await pool.RunAsync($"pool backup {PathOf("all")}"));
        foreach (var (i, command) in new[]
            { "backup ", "export --etcd-snapshot ", $"export --from {PathOf("all")} --etcd-snapshot " }.Index())
        {
            Fails(1, "lacks the key spaces a, b;", await pool.RunAsync(command + PathOf($"{i}")));
            Assert.True(File.Exists(PathOf($"{i}")));
            foreach (var space in (string[])["default", "a"])
                Succeeds(await pool.RunAsync($"{command}{PathOf($"{space}{i}")} --space {space}"));
        }

        var failure = await Assert.ThrowsAsync<IOException>(() => pool.Admin.BackupAsync(PathOf("library")));
        Assert.Contains("lacks the key spaces a, b.", failure.Message);
        Succeeds(await CommandRun.OfAsync(["verify", PathOf("library")]));
        await (await pool.ConnectAsync("default")).BackupAsync(PathOf("named"));

        await AddJobAsync(pool);
        Fails(1, "lacks the key spaces a, b;", await pool.RunAsync($"backup {PathOf("job")} {Job} {PathOf("pw")}"));
    }

    [Fact]
    public async Task An_orphaned_space_counts_although_no_catalogue_lists_it()
    {
        await using var pool = await TestPool.StartAsync(1);
        await pool.CreateAsync("a");
        await pool["node1"].StopAsync();
        var data = pool["node1"].Settings.Data;
        foreach (var file in Directory.GetFiles(data).Append(Path.Combine(data, "spaces", "catalogue")))
            File.Delete(file);
        await pool["node1"].StartAsync();
        await pool.ReconnectAsync();
        await pool.UntilListedAsync(all => all is [{ IsOrphaned: true }]);

        Fails(1, "lacks the key spaces a (orphaned);", await pool.RunAsync($"backup {PathOf("file")}"));
        Fails(1, "the backup lacks a\n", await pool.RunAsync($"pool backup {PathOf("all")}"));
        Fails(3, "not verified: a\n", await CommandRun.OfAsync(["verify", PathOf("all")]));
        Fails(1, "but without a\n", await CommandRun.OfAsync(["pool", "restore", PathOf("all"), PathOf("restored")]));

        await Poll.UntilAsync(
            () => pool.Admin.GetStatusAsync(), status => status.Nodes[0].Figures?.PoolFaults is { Count: > 0 });
        await AddJobAsync(pool);
        Fails(1, "key spaces (orphaned);", await pool.RunAsync($"backup {PathOf("job")} {Job} {PathOf("pw")}"));
    }

    private async Task AddJobAsync(TestPool pool)
    {
        await File.WriteAllTextAsync(PathOf("pw"), "job-password");
        Succeeds(await pool.RunAsync("role add recoverkv:backup"));
        Succeeds(await pool.RunAsync($"user add job --role recoverkv:backup --new-password-file {PathOf("pw")}"));
        await NodeWithUsers.EnableAsync(pool.Admin);
    }

    private string PathOf(string name) => _folder.File(name);
}
