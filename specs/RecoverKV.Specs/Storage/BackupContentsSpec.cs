using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Spaces;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: what was compacted is in no later backup, and nothing waits for a backup.</summary>
public sealed class BackupContentsSpec : IDisposable
{
    private const string Secret = "hunter2-hunter2";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_compacted_value_is_left_out()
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
    public async Task An_unfinished_backup_delays_no_checkpoint_and_no_other_backup_and_goes_on_afterwards()
    {
        await using var pool = await TestPool.StartAsync(1);
        for (var i = 0; i < 8; i++) await pool.Admin.PutAsync($"large {i}", new byte[BackupRequest.SmallPart / 2]);
        await using var slow = await RecoverKvClient.ConnectAsync(pool.Endpoints, pool.Options);
        await slow.CheckpointAsync("node1");
        var first = (await slow.BackupPartAsync("node1", -1, default, default, BackupRequest.SmallPart))!;

        for (var i = 0; i < 8; i++) await pool.Admin.PutAsync($"large {i}", "short");
        await pool.Admin.CheckpointAsync("node1");
        await pool.Admin.BackupAsync(_folder.File("backup.rkv"));

        Assert.True(Backup.Verify(_folder.File("backup.rkv")).At.Value > first.At);
        var chunk = StateCodec.DecodeChunk(first.Part);
        var (totals, digest) = (chunk.Totals, chunk.Part.ComputeDigest());
        Assert.NotNull(chunk.Next);
        while (chunk.Next is { } next)
        {
            var part = (await slow.BackupPartAsync("node1", first.At, StateCodec.Encode(next), default))!;
            Assert.Equal(first.At, part.At);
            chunk = StateCodec.DecodeChunk(part.Part);
            digest += chunk.Part.ComputeDigest();
        }

        Assert.Equal(totals.Digest, digest);
    }

    private async Task<bool> HasSecretAsync(RecoverKvClient client, string name)
    {
        await client.BackupAsync(_folder.File(name));
        var bytes = await File.ReadAllBytesAsync(_folder.File(name));
        return bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(Secret)) >= 0;
    }
}
