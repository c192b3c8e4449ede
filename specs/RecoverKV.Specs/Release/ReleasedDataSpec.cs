using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Release;

/// <summary>
/// Data written by a release opens whole. The files in 334899b/ never change. That release wrote them with
/// <c>up --nodes 1</c>: the changes of <see cref="History"/> up to revision 10, a backup and a checkpoint, three more
/// changes that only the journal holds, and kill -9. Lease 12 and the key session/a have a TTL of one hour.
/// </summary>
public sealed class ReleasedDataSpec : IDisposable
{
    private const long Lease = 12;

    private static readonly string Sample = Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Release/334899b");

    // Revision, key and value; a deletion has no value.
    private static readonly (long Revision, string Key, string? Value)[] History =
    [
        (2, "config/colour", "red"), (3, "config/colour", "green"), (4, "config/size", "10"), (5, "gone", "soon"),
        (6, "gone", null), (7, "service/web1", "10.0.0.7:80"), (8, "session/a", "token"),
        (9, "\0\u00ff", "\n\0\u00fe"), (10, "visits", "41"), (11, "config/colour", "blue"),
        (12, "service/web2", "10.0.0.8:80"), (13, "config/size", null),
    ];

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_data_directory_of_334899b_opens_with_its_keys_history_and_leases()
    {
        var data = Directory.CreateDirectory(_folder.File("data", "node1")).FullName;
        foreach (var file in Directory.GetFiles(Path.Combine(Sample, "data")))
            File.Copy(file, Path.Combine(data, Path.GetFileName(file)));

        await AssertOpensAsync(revision: 13, leased: ["service/web1", "service/web2"]);

        Assert.Empty(Directory.GetDirectories(data));
        Assert.Equal(
            await File.ReadAllTextAsync(Path.Combine(Sample, "data", "identity")),
            await File.ReadAllTextAsync(Path.Combine(data, "identity")));
    }

    [Fact]
    public async Task A_backup_of_334899b_restores_with_its_keys_history_and_leases()
    {
        var backup = _folder.File("backup.rkv");
        File.Copy(Path.Combine(Sample, "backup.rkv"), backup);
        using var terminal = new TestTerminal();
        Assert.Equal(0, await Cli.RunAsync(["verify", backup], terminal.Terminal));
        Assert.Contains("e0aad15b579c976b", terminal.Output, StringComparison.Ordinal);
        Assert.Equal(
            0, await Cli.RunAsync(["restore", backup, _folder.File("data"), "--nodes", "node1"], terminal.Terminal));

        await AssertOpensAsync(revision: 10, leased: ["service/web1"]);
    }

    private async Task AssertOpensAsync(long revision, string[] leased)
    {
        await using var up = await RunningUp.StartAsync(_folder.File("data"), _ => ["--no-grpc", "--nodes", "1"]);
        await using var client = await RecoverKvClient.ConnectAsync([up.Contact.Split(',')[0]]);
        var history = History.Where(change => change.Revision <= revision).ToList();

        var events = new List<(long, string, string?)>();
        await foreach (var change in client.WatchAsync(default, new WatchOptions { FromRevision = 1 }, up.Timeout))
        {
            var value = change.Kind == WatchEventKind.Delete ? null : Text(change.Item.Value.Span);
            events.Add((change.Revision, Text(change.Item.Key.Bytes.Span), value));
            if (change.Revision == revision) break;
        }

        Assert.Equal(history, events);
        for (var at = 2L; at <= revision; at++)
            Assert.Equal(StateAt(at), await ScanAsync(client, at));
        Assert.Equal(StateAt(revision), await ScanAsync(client, 0));

        Assert.Equal("12 ttl 3600", (await up.RunAsync(["lease", "list"])).Output.Split(" left")[0]);
        Assert.DoesNotContain("lease 0", (await up.RunAsync(["get", "session/a", "--with-revisions"])).Output);
        await client.RevokeLeaseAsync(Lease);
        Assert.Equal(StateAt(revision).Where(item => !leased.Contains(item.Key)), await ScanAsync(client, 0));
        Assert.Equal(revision + 2, (await client.PutAsync("new", "value")).Revision);
    }

    private static IEnumerable<(string Key, string? Value)> StateAt(long revision) => History
        .Where(change => change.Revision <= revision).GroupBy(change => change.Key)
        .Select(changes => (changes.Key, changes.Last().Value)).Where(item => item.Value is not null)
        .OrderBy(item => item.Key, StringComparer.Ordinal);

    private static async Task<List<(string, string?)>> ScanAsync(RecoverKvClient client, long revision)
    {
        var items = new List<(string, string?)>();
        await foreach (var item in client.ScanAsync(new ScanOptions { Revision = revision }))
            items.Add((Text(item.Key.Bytes.Span), Text(item.Version.Value.Span)));
        return items;
    }

    // One character per byte, so that binary keys compare too.
    private static string Text(ReadOnlySpan<byte> bytes) => System.Text.Encoding.Latin1.GetString(bytes);
}
