using System.IO.Compression;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints.Sqlite;
using RecoverKV.Chaos;
using RecoverKV.Host;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Release;
using Xunit.Abstractions;
using CommandRun = RecoverKV.Specs.Host.CommandRun;

namespace RecoverKV.Specs.Native;

/// <summary>
/// The program reads the committed samples and writes them again, as a process. The managed code of this process must
/// find the same contents in both. <c>Spaces/catalogue-0.4.0</c> belongs to no data directory, so it is in
/// <see cref="NativeCodecsSpec"/>, with the samples of messages.
/// </summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SamplesSpec(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    // The catalogue's keys have this in their prefix. A pool changes them when it starts.
    private const string Reserved = "grpc-";

    private static readonly string[] OneNode = ["--nodes", "node1", "--keep-revision"];

    private readonly TemporaryFolder _folder = new();
    private readonly List<UpgradedNode> _nodes = [];
    private Socket? _claim;
    private int _paths;

    private string Data => _folder.File("node1");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes) await node.DisposeAsync();
    }

    public void Dispose()
    {
        _claim?.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("../RecoverKV.MultiNode.Specs/folder-before-checkpoints", "node1")]
    [InlineData("../RecoverKV.MultiNode.Specs/folder-changed-members", "node2")]
    [InlineData("../RecoverKV.MultiNode.Specs/folder-version-3", "node1")]
    [InlineData("Release/0.1.1/data", "node1")]
    [InlineData("Release/0.2.0/data", "node1")]
    [InlineData("Spaces/format-1.zip", "node1")]
    public async Task A_data_directory_is_served(string sample, string node)
    {
        Copy(sample, _folder.File(node));

        await AssertServedAsync([node], Ports.Next());
    }

    [Theory]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    public async Task A_pool_is_served(string release)
    {
        Copy($"Release/{release}/data.zip", _folder.Path);
        _claim = await ReleasedDataSpec.ClaimRecordedPortsAsync();

        await AssertServedAsync(["node1", "node2", "node3"], ReleasedDataSpec.RecordedPort);
    }

    [Fact]
    public Task The_data_directory_of_an_observer_is_rescued() => AssertRescuedAsync(Copy("Storage/observer-data"));

    [Fact]
    public async Task A_journal_of_version_1_is_rescued()
    {
        var data = NewPath();
        Copy("Storage/journal-v1.db", Path.Combine(data, "journal.db"));
        await File.WriteAllTextAsync(
            Path.Combine(data, "identity"),
            "recoverkv-data 1\nnode node1\nincarnation 0f8fad5b-d9cb-469f-a165-70867728950e\n");

        await AssertRescuedAsync(data);
    }

    /// <summary>No node serves these, because their leases would expire within a second.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public async Task A_checkpoint_is_restored_as_a_backup_of_its_format(int format)
    {
        var (file, restored) = (Copy($"Storage/store-v{format}.db"), NewPath());
        var state = new KeyValueState();
        using (var checkpoint = CheckpointFile.Open(file)) checkpoint.Load(state);
        MarkAsBackup(file, format);

        await ProgramAsync(["restore", file, restored, .. OneNode]);
        await ProgramAsync(
            ["rescue", _folder.Path, Path.Combine(restored, "node1"), "--nodes", "node1", "--bump-revision", "0"]);

        Assert.Equal(Describe(state), Read(Data));
    }

    [Theory]
    [InlineData("0.1.1")]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    public async Task A_backup_is_restored(string release)
    {
        var backup = Copy($"Release/{release}/backup.rkv");

        await AssertSameOutputAsync(["verify", backup, "--json"]);
        await ProgramAsync(["restore", backup, _folder.Path, .. OneNode]);

        Assert.Equal(await ReadRestoredAsync([backup]), Read(Data));
        await AssertServedAsync(["node1"], Ports.Next());
    }

    [Theory]
    [InlineData("etcd-3.4")]
    [InlineData("etcd-3.5")]
    [InlineData("node-0.4.0")]
    [InlineData("node-0.8.0")]
    public async Task A_snapshot_of_etcd_is_restored(string name)
    {
        var snapshot = NewPath();
        await using (var packed = File.OpenRead(Sample($"Etcd/Migration/{name}.db.gz")))
        {
            await using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
            await using var file = File.Create(snapshot);
            await unpacked.CopyToAsync(file);
        }

        await ProgramAsync(["verify", snapshot]);
        await ProgramAsync(["restore", snapshot, _folder.Path, .. OneNode]);

        AssertSameImport(await ReadRestoredAsync([snapshot]), Read(Data));
        await AssertServedAsync(["node1"], Ports.Next(), password: "secret");
    }

    [Theory]
    [InlineData("Archive/format-1/archive", "Archive/format-1/keys")]
    [InlineData("Release/0.3.0/archive.zip", "Release/0.3.0/archive.keys")]
    [InlineData("Release/0.4.0/archive.zip", "Release/0.4.0/archive.keys")]
    [InlineData("Release/0.4.0/pool.zip", null)]
    [InlineData("Release/0.5.0/archive.zip", "Release/0.5.0/archive.keys")]
    [InlineData("Release/0.5.0/pool.zip", null)]
    [InlineData("Release/0.6.0/archive.zip", "Release/0.6.0/archive.keys")]
    [InlineData("Release/0.6.0/pool.zip", null)]
    [InlineData("Release/0.7.0/archive.zip", "Release/0.7.0/archive.keys")]
    [InlineData("Release/0.7.0/pool.zip", null)]
    public async Task A_pool_is_restored(string sample, string? keys)
    {
        var (copy, managed) = (Copy(sample), NewPath());
        string[] source = keys is null ? [copy] : [copy, "--key-file", Sample(keys)];
        string[] verify = keys is null ? ["verify"] : ["archive", "verify", "--all", "--all-spaces"];

        await ProgramAsync([.. verify, .. source]);
        await ProgramAsync(["pool", "restore", .. source, _folder.Path, .. OneNode]);

        await ManagedAsync(["pool", "restore", .. source, managed, .. OneNode]);
        Assert.Equal(ReadSpaces(Path.Combine(managed, "node1")), ReadSpaces(Data));
        await AssertServedAsync(["node1"], Ports.Next());
    }

    private async Task AssertRescuedAsync(string data)
    {
        await ProgramAsync(["rescue", _folder.Path, data, "--nodes", "node1", "--bump-revision", "0"]);

        Assert.Equal(Read(data), Read(Data));
        await AssertServedAsync(["node1"], Ports.Next());
    }

    // The first node has a replica of every key space. A third node is an observer.
    private async Task AssertServedAsync(string[] names, int port, string password = "root-password")
    {
        _nodes.AddRange(names.Select((name, i) => new UpgradedNode(name, port + i, Ports.Next(), _folder, output)));
        var first = _nodes[0];
        var expected = ReadSpaces(first.Data);
        var identities = Directory.GetFiles(first.Data, "identity", SearchOption.AllDirectories)
            .ToDictionary(file => file, File.ReadAllText);
        var (archive, keys, passwordFile) = (Directory.CreateDirectory(NewPath()).FullName, NewPath(), NewPath());
        await File.WriteAllTextAsync(passwordFile, password);
        await ProgramAsync(["archive", "keygen", keys]);
        // A cluster without authentication accepts any credentials.
        string[] login = ["--contact", first.Address, "--user", "root", "--password-file", passwordFile];

        foreach (var node in _nodes.Take(2))
            node.Configure(_nodes.Take(2), $"archive {{ url = \"{archive}\", key-file = \"{keys}\" }}");
        foreach (var node in _nodes.Skip(2)) node.ConfigureToJoin(first, "--observer");
        foreach (var node in _nodes) node.StartCurrent();
        foreach (var name in names)
            await Poll.UntilAsync(() => TryManagedAsync(["status", name, .. login]), run => run.Code == 0);

        foreach (var (space, contents) in expected)
        {
            await AssertRewrittenAsync(contents, [.. login, "--space", space]);
            string[] source = [archive, "--key-file", keys, "--space", space];
            await Poll.UntilAsync(
                () => TryManagedAsync(["restore", .. source, NewPath(), .. OneNode]), run => run.Code == 0);
            await Poll.UntilAsync(() => ReadRestoredAsync(source), archived => archived == contents);
        }

        await Task.WhenAll(_nodes.Select(node => node.StopAsync()));
        Assert.Equal(expected, ReadSpaces(first.Data));
        Assert.All(identities, identity => Assert.Equal(identity.Value, File.ReadAllText(identity.Key)));
        if (expected.Count == 1) return;
        var catalogue = CatalogueFile.Read(Path.Combine(first.Data, "spaces", CatalogueFile.Name)).Catalogue;
        Assert.Equal(expected.Skip(1).Select(space => space.Name), catalogue.Spaces.Keys.Order());
    }

    private async Task AssertRewrittenAsync(Contents expected, string[] connection)
    {
        var (backup, exported, reference) = (NewPath(), NewPath(), NewPath());
        await AssertSameOutputAsync(["dump", "--format", "ndjson", "--include-leased", .. connection]);
        await ProgramAsync(["checkpoint", .. connection]);
        await ProgramAsync(["backup", backup, .. connection]);
        Assert.Equal(expected, await ReadRestoredAsync([backup]));

        await ProgramAsync(["export", "--from", backup, "--etcd-snapshot", exported]);
        await ManagedAsync(["export", "--from", backup, "--etcd-snapshot", reference]);
        AssertSameImport(await ReadRestoredAsync([reference]), await ReadRestoredAsync([exported]));
    }

    // Two imports of the same passwords have different digests.
    private static void AssertSameImport(Contents expected, Contents actual) =>
        Assert.Equal(expected with { AccessDigest = 0 }, actual with { AccessDigest = 0 });

    private static async Task AssertSameOutputAsync(string[] arguments) =>
        Assert.Equal(await ManagedAsync(arguments), await ProgramAsync(arguments));

    private static Task<string> ProgramAsync(string[] arguments) =>
        Commands.RunAsync(Commands.Program("recoverkv", arguments));

    private static async Task<string> ManagedAsync(string[] arguments)
    {
        var run = await TryManagedAsync(arguments);
        Assert.True(run.Code == 0, run.Error);
        return run.Output;
    }

    // CommandRun.OfAsync may start the program, which would then be compared with itself.
    private static async Task<CommandRun> TryManagedAsync(string[] arguments)
    {
        using var terminal = new TestTerminal();
        var code = await Cli.RunAsync(arguments, terminal.Terminal);
        return new CommandRun(code, terminal.Output, terminal.Error);
    }

    private async Task<Contents> ReadRestoredAsync(string[] source)
    {
        var restored = NewPath();
        await ManagedAsync(["restore", .. source, restored, .. OneNode]);
        return Read(Path.Combine(restored, "node1"));
    }

    private List<(string Name, Contents Contents)> ReadSpaces(string data) =>
    [
        ("default", Read(data)),
        .. Directory.GetDirectories(data, "*", SearchOption.AllDirectories).Where(RescueSource.IsDataDirectory).Order()
            .Select(replica => (Path.GetFileName(replica).Split('.')[0], Read(replica))),
    ];

    private Contents Read(string data)
    {
        using var source = RescueSource.Open(data);
        var replica = source.Read(NewPath(), null);
        Assert.Empty(replica.Damage);
        return Describe(replica.Core!.State);
    }

    private static Contents Describe(KeyValueState state)
    {
        var lines = new List<string>();
        for (var number = state.Totals.FirstChange; number <= state.Totals.LastChange; number++)
            lines.Add(Protocol.Text.Of(state.History[number]));
        var (capture, keys) = (state.Capture(), 0);
        while (capture.Next(1000, 1 << 20) is { } part)
        {
            keys += part.KeyCount;
            lines.AddRange(part.AllKeys.Select(key => $"{Protocol.Text.Of(key.Key)} {KeySpace.DigestOf(key):x16}"));
            lines.AddRange(part.Leases.Select(lease => $"lease {lease.Id} {lease.TimeToLive}"));
        }

        Assert.Equal(state.Count, keys);
        lines.AddRange(state.Access.Users.Keys);
        lines.RemoveAll(line => line.Contains(Reserved, StringComparison.Ordinal));
        return new(string.Join('\n', lines.Order(StringComparer.Ordinal)), state.Access.Digest);
    }

    // No command accepts the owner that these checkpoints name. Only the owner and the header's checksum change.
    private static void MarkAsBackup(string file, int format)
    {
        var head = CheckpointFile.HeadOf(file)! with { Replica = "backup" };
        using var connection = new SqliteConnection($"Data Source={file};Pooling=False");
        connection.Open();
        var log = (byte[])JournalFile.Scalar(connection, "SELECT log FROM checkpoint")!;
        using var command = connection.CreateCommand();
        command.CommandText = "UPDATE checkpoint SET replica = 'backup', checksum = $checksum";
        command.Parameters.AddWithValue("$checksum", (long)Checksum(null, head, log, format));
        command.ExecuteNonQuery();
    }

    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod)]
    private static extern ulong Checksum(SqliteCheckpoint? type, CheckpointHead head, byte[] log, long format);

    private string Copy(string sample, string? target = null)
    {
        var source = Sample(sample);
        target ??= NewPath();
        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        if (Directory.Exists(source))
        {
            foreach (var entry in Directory.GetFileSystemEntries(source))
                Copy(entry, Path.Combine(target, Path.GetFileName(entry)));
        }
        else if (Path.GetExtension(source) == ".zip")
        {
            ZipFile.ExtractToDirectory(source, target);
        }
        else
        {
            File.Copy(source, target);
        }

        return target;
    }

    private static string Sample(string name) => Path.Combine(Repository.Root, "specs/RecoverKV.Specs", name);

    private string NewPath() => _folder.File($"scratch{++_paths}");

    /// <summary>A key space's keys, key history, leases and user names, and the digest of its access rules.</summary>
    private sealed record Contents(string Lines, ulong AccessDigest);
}
