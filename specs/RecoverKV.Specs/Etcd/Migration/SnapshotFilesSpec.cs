using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;
using RecoverKV.Server.Etcd.Snapshots;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>The committed samples, and damaged files. Each sample has greeting=hello at revision 3, and the user root
/// with the password "secret". The one from a node contains a backup of format 6.</summary>
public sealed class SnapshotFilesSpec : IDisposable
{
    private const int Page = 4096;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("etcd-3.4")]
    [InlineData("etcd-3.5")]
    [InlineData("node-0.4.0")]
    public async Task A_sample_is_restored_with_its_password(string sample)
    {
        Assert.Equal(0, (await RestoreAsync(Sample(sample))).Code);

        await using var node = await DirectoryNode.StartAsync(_folder.File("data"));
        var root = node.Client.With(await node.Client.LoginAsync("root", "secret"));
        var item = (await DirectoryNode.AllAsync(root)).Kvs.Single();
        Assert.Equal(("hello", 2, 3), (item.Value.ToStringUtf8(), item.CreateRevision, item.ModRevision));
    }

    [Theory]
    [InlineData("etcd-3.5")]
    [InlineData("node-0.4.0")]
    public async Task A_cut_file_is_refused(string sample)
    {
        var whole = Sample(sample);
        for (var length = Page; length < whole.Length - 32; length += Page)
        {
            await AssertRefusedAsync(whole[..length], "cut off");
            await AssertRefusedAsync(whole[..(length + 32)], "cut off|checksum");
        }
    }

    [Theory]
    [InlineData(0, "twice")]
    [InlineData(1000, "which it lacks")]
    public async Task A_members_file_whose_tree_loops_or_leads_outside_is_refused(int distance, string reason)
    {
        var file = Sample("etcd-3.5")[..^32];
        var root = (int)new BoltReader(new MemoryStream(file)).Meta.Root;
        (file[root * Page + 8], file[root * Page + 10]) = ((byte)Bolt.Branch, 1);
        BinaryPrimitives.WriteInt64LittleEndian(file.AsSpan(root * Page + 24), root + distance);

        await AssertRefusedAsync(file, reason);
    }

    [Theory]
    [InlineData("3.6.0", 0)]
    [InlineData("3.7.0", 0)]
    [InlineData("3.8.0", 3)]
    public async Task Only_documented_storage_versions_are_read(string version, int code)
    {
        using var file = new MemoryStream();
        var bolt = new BoltWriter(file);
        bolt.Add(EtcdLayout.Meta, (EtcdLayout.StorageVersion, System.Text.Encoding.ASCII.GetBytes(version)));
        foreach (var bucket in "key lease auth authUsers authRoles alarm".Split(' ')) bolt.Add(bucket);
        bolt.Finish();

        var run = await RestoreAsync([.. file.ToArray(), .. SHA256.HashData(file.ToArray())]);

        Assert.Equal((code, code != 0), (run.Code, run.Error.Contains("storage version", StringComparison.Ordinal)));
    }

    private static byte[] Sample(string name)
    {
        var path = Path.Combine(Repository.Root, $"specs/RecoverKV.Specs/Etcd/Migration/{name}.db.gz");
        using var gzip = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
        using var bytes = new MemoryStream();
        gzip.CopyTo(bytes);
        return bytes.ToArray();
    }

    private async Task<CommandRun> RestoreAsync(byte[] contents)
    {
        await File.WriteAllBytesAsync(_folder.File("db"), contents);
        return await CommandRun.OfAsync(["restore", _folder.File("db"), _folder.File("data"), "--nodes", "a"]);
    }

    private async Task AssertRefusedAsync(byte[] contents, string reason)
    {
        Assert.Matches($"^recoverkv: .*db is damaged: .*({reason}).*\n$", (await RestoreAsync(contents)).Error);
        Assert.Single(Directory.GetFileSystemEntries(_folder.Path));
    }
}
