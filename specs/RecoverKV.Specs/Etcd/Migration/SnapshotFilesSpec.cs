using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;
using RecoverKV.Actors;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Etcd.Snapshots;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>The committed samples, and damaged files. Each sample has greeting=hello at revision 3, and the user root
/// with the password "secret". That of 0.4.0 contains a backup of format 6. That of 0.8.0 has an appendix, and at
/// revision 2 a value of 5,000 bytes that the appendix takes from the database.</summary>
public sealed class SnapshotFilesSpec : IDisposable
{
    private const int Page = 4096;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("etcd-3.4")]
    [InlineData("etcd-3.5")]
    [InlineData("node-0.4.0")]
    [InlineData("node-0.8.0")]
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
    [InlineData("node-0.8.0")]
    public async Task A_cut_file_is_refused(string sample)
    {
        var whole = Sample(sample);
        for (var length = Page; length < whole.Length - 32; length += Page)
        {
            await AssertRefusedAsync(whole[..length], "cut off");
            await AssertRefusedAsync(whole[..(length + 32)], "cut off|checksum");
        }
    }

    [Fact]
    public async Task The_appendix_of_a_sample_rebuilds_a_backup_with_a_value_that_only_the_database_has()
    {
        var (sample, value) = (Sample("node-0.8.0"), Enumerable.Repeat((byte)'v', 5000).ToArray());
        var backup = _folder.File("rkv");
        await File.WriteAllBytesAsync(_folder.File("snapshot"), sample);

        Assert.True(SnapshotFile.Read(_folder.File("snapshot"), (_, _) => { }, file => file.TryExtractBackup(backup)));

        Assert.Equal(1, sample.AsSpan().Count(value));
        Assert.Equal(1, (await File.ReadAllBytesAsync(backup)).AsSpan().Count(value));
        var info = Backup.Verify(backup);
        Assert.Equal((false, 1, 3), (info.IsFromEtcd, info.Totals.Keys, info.Totals.Revision));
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
        var bolt = new BoltWriter(Page);
        bolt.Add(EtcdLayout.Meta, (EtcdLayout.StorageVersion, System.Text.Encoding.ASCII.GetBytes(version)));
        foreach (var bucket in "key lease auth authUsers authRoles alarm".Split(' ')) bolt.Add(bucket);
        bolt.WriteTo(file);

        var run = await RestoreAsync([.. file.ToArray(), .. SHA256.HashData(file.ToArray())]);

        Assert.Equal((code, code != 0), (run.Code, run.Error.Contains("storage version", StringComparison.Ordinal)));
    }

    [LinuxTheory]
    [InlineData("gzip", "cat")]
    [InlineData("zip", "cat")]
    [InlineData("gzip", "gzip -dc")]
    public async Task A_compressed_snapshot_is_read_from_a_file_and_from_a_named_pipe(string format, string filter)
    {
        var (file, pipe) = (_folder.File("file"), _folder.File("pipe"));
        await File.WriteAllBytesAsync(file, format == "zip" ? Zip(Sample("etcd-3.5")) : Gzip(Sample("etcd-3.5")));
        Assert.Contains("1 keys of etcd", (await CommandRun.OfAsync(["verify", file])).Output);

        await Programs.RunAsync(new("mkfifo", [pipe]));
        var writing = Programs.RunAsync(new("sh", ["-c", $"{filter} < {file} > {pipe}"]));
        var run = await CommandRun.OfAsync(["restore", pipe, _folder.File("data"), "--json"]);

        Assert.Equal((0, 0), (run.Code, (await writing).Code));
        Assert.Matches("takes 1MiB of quota.memory. Each node needs more than 256MiB of memory", run.Error);
        Assert.Matches("\"needs\":{\"quotaBytes\":\\d\\d,", run.Output);
    }

    [Fact]
    public async Task A_compressed_backup_is_restored()
    {
        await File.WriteAllBytesAsync(_folder.File("snapshot"), Sample("node-0.4.0"));
        SnapshotFile.Read(_folder.File("snapshot"), (_, _) => { }, file => file.TryExtractBackup(_folder.File("rkv")));

        Assert.Equal(0, (await RestoreAsync(Gzip(await File.ReadAllBytesAsync(_folder.File("rkv"))))).Code);
    }

    [Fact]
    public async Task Other_archives_and_damaged_ones_are_named()
    {
        var (whole, wrongCrc) = (Sample("etcd-3.5"), Zip(Sample("etcd-3.5")[..^32]));
        wrongCrc[wrongCrc.AsSpan().LastIndexOf("PK\u0001\u0002"u8) + 16] ^= 1;
        (byte[] Contents, string Message)[] files =
        [
            (Zip(whole, whole), "cannot be read as zip: expected one file in it, got 2"),
            (Zip(whole)[..200], "cannot be read as zip"), (wrongCrc, "cannot be read as zip: checksum mismatch"),
            (Gzip(whole)[..^200], "cannot be read as gzip"), (Gzip(Gzip(whole)), "is compressed with gzip"),
            (Gzip([.. new byte[257], .. "ustar"u8, .. whole]), "is a tar archive"),
            ([0x28, 0xB5, 0x2F, 0xFD, 0], "is compressed with zstd"),
        ];
        foreach (var (contents, message) in files)
        {
            Assert.Contains($"{_folder.File("db")} {message}", (await RestoreAsync(contents)).Error);
            Assert.Single(Directory.GetFileSystemEntries(_folder.Path));
        }
    }

    [LinuxFact]
    public async Task Endless_input_is_refused()
    {
        Assert.Contains("/dev/zero is damaged or is not", (await CommandRun.OfAsync(["verify", "/dev/zero"])).Error);

        using var large = new MemoryStream([.. Sample("etcd-3.5"), .. new byte[1 << 20]]);
        await Assert.ThrowsAsync<InvalidDataException>(
            () => BackupInput.SaveAsync(large, _folder.File("copy"), 1 << 20, default));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_members_file_is_read_with_either_meta_page(int damaged)
    {
        var file = Sample("etcd-3.5")[..^32];
        var both = (byte[])file.Clone();
        Array.Clear(file, damaged * Page, Page);
        (both[30], both[Page + 30]) = (1, 1);
        await AssertRefusedAsync(both, "both meta pages");

        var run = await RestoreAsync(file);

        Assert.Contains("1 keys of etcd", run.Output);
        Assert.Contains("warning: one of the file's two meta pages is invalid", run.Error);
    }

    [Theory]
    [InlineData("")]
    [InlineData("default")]
    [InlineData("default/member")]
    public async Task The_data_directory_of_etcd_is_refused_and_left_as_it_is(string path)
    {
        Directory.CreateDirectory(_folder.File("default/member/snap"));
        await File.WriteAllBytesAsync(_folder.File("default/member/snap/db"), Sample("etcd-3.5")[..^32]);
        var (directory, remedy) = (_folder.File(path), $"`recoverkv restore {_folder.File("default", "member")}");

        Assert.Contains(remedy, Assert.Throws<NodeFailedException>(() => DataFolder.Open(directory, new("a"))).Message);
        Assert.Contains(remedy, (await CommandRun.OfAsync(["up", "--data", directory])).Error);
        Assert.Contains(remedy, (await CommandRun.OfAsync(["restore", directory, _folder.File("new")])).Error);
        Assert.Equal(4, Directory.GetFileSystemEntries(_folder.Path, "*", SearchOption.AllDirectories).Length);
    }

    private static byte[] Gzip(byte[] contents)
    {
        using var bytes = new MemoryStream();
        using (var gzip = new GZipStream(bytes, CompressionLevel.Fastest)) gzip.Write(contents);
        return bytes.ToArray();
    }

    private static byte[] Zip(params byte[][] files)
    {
        using var bytes = new MemoryStream();
        using (var zip = new ZipArchive(bytes, ZipArchiveMode.Create))
        {
            zip.CreateEntry("snapshots/");
            foreach (var (i, contents) in files.Index())
            {
                using var entry = zip.CreateEntry($"snapshots/{i}").Open();
                entry.Write(contents);
            }
        }

        return bytes.ToArray();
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
