using Grpc.Core;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Server.Common;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>R10: backups and snapshots keep their own checkpoint, and hold up no other checkpoint and no write.
/// </summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SlowReadersSpec : IDisposable
{
    // More than the buffers of a connection hold.
    private const int Keys = 160, ValueBytes = 100_000;

    private readonly TemporaryFolder _folder = new();
    private readonly TaskCompletionSource _resume = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Several_readers_each_finish_with_their_own_state_after_later_checkpoints()
    {
        await using var node = await DirectoryNode.StartAsync(_folder.File("data"));
        node.Budget.Timeout = Poll.Limit;
        await using var client = await RecoverKvClient.ConnectAsync(node.Settings.Self.Endpoint);
        var readers = new List<(Task Reading, string Path, char Letter)>();
        foreach (var letter in "abc")
        {
            await OverwriteAsync(client, letter);
            var (backup, snapshot) = (_folder.File($"{letter}.rkv"), _folder.File($"{letter}.db"));
            readers.Add((await PausedAsync(pause => BackupAsync(node, backup, pause)), backup, letter));
            readers.Add((await PausedAsync(pause => SnapshotAsync(node, snapshot, pause)), snapshot, letter));
        }

        var last = await OverwriteAsync(client, 'z');
        await client.CheckpointAsync("a");
        var newest = CheckpointFile.HeadOf(Path.Combine(node.Settings.Data, CheckpointFile.Name))!;
        Assert.Equal(last, newest.Totals.Revision);
        _resume.SetResult();

        foreach (var (reading, path, letter) in readers)
        {
            await reading.WaitAsync(Poll.Limit);
            var run = await CommandRun.OfAsync(["restore", path, $"{path}.data", "--nodes", "a"]);
            Assert.True(run.Code == 0, run.Error);
            using var restored = CheckpointFile.Open(Path.Combine($"{path}.data", "a", CheckpointFile.Name));
            Assert.Equal(new string(letter, Keys), string.Concat(restored.Keys().Select(k => (char)k.Value.Span[^1])));
        }
    }

    [Fact]
    public async Task Readers_fail_with_the_reason_when_the_quota_needs_the_space_of_their_checkpoint()
    {
        await using var node = await DirectoryNode.StartAsync(_folder.File("data"), "quota.disk = 512MiB");
        node.Budget.Timeout = Poll.Limit;
        await using var client = await RecoverKvClient.ConnectAsync(node.Settings.Self.Endpoint);
        await OverwriteAsync(client, 'a');
        var backup = await PausedAsync(pause => BackupAsync(node, _folder.File("backup"), pause));
        var snapshot = await PausedAsync(pause => SnapshotAsync(node, _folder.File("snapshot"), pause));
        await client.PutAsync("later", "v");
        await client.CheckpointAsync("a");

        await using (var ballast = File.Create(Path.Combine(node.Settings.Data, "ballast")))
            ballast.SetLength(512 << 20);
        await Poll.UntilAsync(
            () => Record.ExceptionAsync(() => client.PutAsync($"{Guid.NewGuid()}", "v")), e => e is StoreFullException);
        _resume.SetResult();

        const string reason = "no longer has the checkpoint";
        Assert.Contains(reason, (await Assert.ThrowsAsync<NotDoneException>(() => backup)).Message);
        Assert.Contains(reason, (await Assert.ThrowsAsync<RpcException>(() => snapshot)).Status.Detail);
        Assert.Empty(Directory.GetFiles(_folder.Path, "backup*"));
    }

    // Returns the last revision.
    private static async Task<long> OverwriteAsync(RecoverKvClient client, char letter)
    {
        var revision = 0L;
        for (var i = 0; i < Keys; i++)
            revision = (await client.PutAsync($"key{i}", new string(letter, ValueBytes))).Revision;
        await client.CompactAsync(revision);
        return revision;
    }

    private static async Task BackupAsync(DirectoryNode node, string path, Func<Task> pause)
    {
        await using var client = await RecoverKvClient.ConnectAsync(node.Settings.Self.Endpoint);
        var parts = StateParts.ReadAsync(client, null, default).Select(async (part, _, _) =>
        {
            await pause();
            return part;
        });
        await BackupWriter.SaveAsync(path, file => BackupWriter.WriteAsync(parts, file));
    }

    private static async Task SnapshotAsync(DirectoryNode node, string path, Func<Task> pause)
    {
        using var client = new EtcdClient(node.Settings.Etcd.Port) { Limit = Poll.Limit };
        using var call = client.Stream<SnapshotResponse>("etcdserverpb.Maintenance/Snapshot");
        await using var file = File.Create(path);
        (await call.AskAsync(new SnapshotRequest())).Blob.WriteTo(file);
        await pause();
        await foreach (var response in call.ResponseStream.ReadAllAsync()) response.Blob.WriteTo(file);
    }

    // Starts a reader, and returns its task when it has the first part.
    private async Task<Task> PausedAsync(Func<Func<Task>, Task> read)
    {
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var reading = read(() =>
        {
            paused.TrySetResult();
            return _resume.Task;
        });
        await await Task.WhenAny(reading, paused.Task).WaitAsync(Poll.Limit);
        return reading;
    }
}
