using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.MultiNode.Specs.Logins;
using RecoverKV.Server.Testing;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>An application takes a backup.</summary>
public sealed class BackupCallSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string Backup => _folder.File("backup.rkv");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_command_restores_the_space_that_an_injected_client_has_saved()
    {
        var value = new string('v', 5000);
        await using (var cluster = await RecoverKvTestCluster.StartAsync(1, "recoverkv.fetch.bytes = 8KiB"))
        {
            await cluster.Client.CreateSpaceAsync("shop", new() { QuotaBytes = 16 << 20 });
            await using var services =
                new ServiceCollection().AddRecoverKv($"{cluster.ConnectionString};Space=shop").BuildServiceProvider();
            var client = services.GetRequiredService<IRecoverKvClient>();
            var puts = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => client.PutAsync($"k{i}", value)));
            await File.WriteAllTextAsync($"{Backup}.1.partial", "of a killed process");

            Assert.Equal(puts.Max(put => put.Revision), await client.BackupAsync(Backup));

            await Assert.ThrowsAsync<IOException>(() => cluster.Client.BackupAsync(Backup));
            Assert.Equal([Backup], Directory.GetFiles(_folder.Path));
        }

        using var terminal = new TestTerminal();
        string[] restore = ["restore", Backup, _folder.Path, "--nodes", "node1"];
        Assert.True(await TestedCli.RunAsync(restore, terminal.Terminal) == 0, terminal.Error);
        await using var restored =
            await RecoverKvTestCluster.StartAsync(1, $"recoverkv.data = {HoconText.Quote(_folder.File("node1"))}");
        var all = await restored.Client.RangeAsync(KeyRange.Prefix("k"));
        Assert.Equal(Enumerable.Repeat(value, 20), all.Items.Select(item => item.Text));
    }

    [Fact]
    public async Task A_refused_or_cancelled_backup_leaves_no_file()
    {
        await using var cluster = await TestCluster.StartAsync(1, tls: false);
        await using var root = await SecuredCluster.EnableAsync(cluster);
        await SecuredCluster.AddAsync(root, "app");
        await using var app = await SecuredCluster.ConnectAsync(cluster, "app");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.BackupAsync(Backup));
        await Assert.ThrowsAsync<DirectoryNotFoundException>(() => root.BackupAsync(Path.Combine(Backup, "file")));
        Assert.Empty(Directory.GetFiles(_folder.Path));

        await cluster.Nodes[0].CrashAsync();
        using var stop = new CancellationTokenSource();
        var waiting = root.BackupAsync(Backup, stop.Token);
        await Poll.UntilAsync(() => Directory.GetFiles(_folder.Path).Length > 0);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Assert.Empty(Directory.GetFiles(_folder.Path));
    }
}
