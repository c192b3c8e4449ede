using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: what was compacted is in no later backup, and an interrupted backup delays no other.</summary>
public sealed class BackupContentsSpec : IDisposable
{
    private const string Secret = "hunter2-hunter2";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_compacted_value_is_left_out_although_the_checkpoint_has_it_beside_newer_changes()
    {
        await using var pool = await TestPool.StartAsync(1);
        await pool.Admin.PutAsync("password", Secret);
        await pool.Admin.DeleteAsync("password");
        var revision = (await pool.Admin.PutAsync("kept", "1")).Revision;
        await pool.Admin.PutAsync("kept", "2");
        Assert.True(await HasSecretAsync(pool.Admin, "first.rkv"));

        await pool.Admin.CompactAsync(revision);

        Assert.False(await HasSecretAsync(pool.Admin, "second.rkv"));
        Assert.Equal(2, Backup.Verify(_folder.File("second.rkv")).Totals.Changes);
    }

    [Fact]
    public async Task So_is_one_that_was_returned_to_a_client_that_is_still_connected()
    {
        await using var pool = await TestPool.StartAsync(1);
        var idle = await pool.ConnectAsync(null);
        await pool.Admin.PutAsync("password", Secret);
        await idle.DeleteAsync("password", returnPrevious: true);
        await pool.Admin.CompactAsync((await pool.Admin.PutAsync("later", "1")).Revision);

        Assert.False(await HasSecretAsync(pool.Admin, "backup.rkv"));
    }

    [Fact]
    public async Task A_backup_succeeds_after_the_client_of_an_unfinished_one_has_gone()
    {
        await using var pool = await TestPool.StartAsync(1);
        for (var i = 0; i < 8; i++) await pool.Admin.PutAsync($"large {i}", new byte[BackupRequest.SmallPart / 2]);
        await using (var gone = await RecoverKvClient.ConnectAsync(pool.Endpoints, pool.Options))
        {
            await gone.CheckpointAsync("node1");
            await gone.BackupPartAsync("node1", -1, default, default, BackupRequest.SmallPart);
            Assert.Contains("is reading", await RefusalAsync(), StringComparison.Ordinal);
        }

        // A silent client is awaited for 30 s.
        using var soon = new CancellationTokenSource(TimeSpan.FromSeconds(15));
        while (await RefusalAsync() is not null) await Task.Delay(20, soon.Token);

        async Task<string?> RefusalAsync() =>
            (await Record.ExceptionAsync(() => pool.Admin.BackupAsync(_folder.File("backup.rkv"))))?.Message;
    }

    private async Task<bool> HasSecretAsync(RecoverKvClient client, string name)
    {
        await client.BackupAsync(_folder.File(name));
        var bytes = await File.ReadAllBytesAsync(_folder.File(name));
        return bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(Secret)) >= 0;
    }
}
