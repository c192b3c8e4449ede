using System.IO.Compression;
using System.Net.Sockets;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Release;

/// <summary>
/// Data written by a release opens whole. The files in the directories named after releases never change. Each release
/// wrote them like this: the changes of <see cref="History"/> up to revision 10, a backup and a checkpoint, three
/// more changes that only the journal holds, and kill -9. Lease 12 and the key session/a have a TTL of one hour.
/// </summary>
/// <remarks>
/// The spec needs the loopback ports 14900 to 14902.
///
/// In 0.2.0, node0 created the cluster, raised the value limit from 1MiB to 1280KiB, added node1 and was removed.
/// Authentication is enabled, with the users root and app. The role app may read config/. Its permission to write
/// service/ is only in the journal.
/// <para>
/// 0.3.0 has the same users, the members node1 and node2, and the observer node3. Its space team-a has these users too,
/// and the history up to revision 12. The space team-b has one replica, one key and no users. A third space is deleted.
/// These nodes were stopped gracefully, which writes no checkpoint. Later releases have the same pool, and also its
/// <c>pool backup</c>. In <c>kept.zip</c>, one node keeps a deleted and a replaced space. Its clock was set to the
/// year 2100, so that they do not expire.
/// </para>
/// <para>
/// 0.6.0 also has stamps. The user app wrote revision 12, and root the others. In <c>revert.zip</c>, 1,025 keys were
/// deleted and knew was put. A revert was killed after it had saved its plan, and then the key history was compacted.
/// </para>
/// <para>
/// 0.7.0 moved team-b once. In <c>history.zip</c>, one node with <c>history.keep-bytes = 1KiB</c> put the key log six
/// times, wrote a checkpoint, put it again, and was killed. Its catalogue with appended changes is
/// <c>Spaces/catalogue-0.7.0</c>.
/// </para>
/// </remarks>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ReleasedDataSpec : IDisposable
{
    private const long Lease = 12;

    // The roster and the catalogue of each pool record this port and the next two.
    internal const int RecordedPort = 14_900;

    // The revision of the default space of each pool. The catalogue took those after 13.
    private const long LastOfPool = 20, LastOfLaterPool = 21, LastOfStampedPool = 23;

    private static readonly RecoverKvClientOptions Root = new() { User = "root", Password = "root-password" };
    private static readonly Permission ReadConfig = new(PermissionType.Read, KeyRange.Prefix("config/"));
    private static readonly Permission WriteServices = new(PermissionType.ReadWrite, KeyRange.Prefix("service/"));

    // Revision, key and value; a deletion has no value.
    private static readonly (long Revision, string Key, string? Value)[] History =
    [
        (2, "config/colour", "red"), (3, "config/colour", "green"), (4, "config/size", "10"), (5, "gone", "soon"),
        (6, "gone", null), (7, "service/web1", "10.0.0.7:80"), (8, "session/a", "token"),
        (9, "\0\u00ff", "\n\0\u00fe"), (10, "visits", "41"), (11, "config/colour", "blue"),
        (12, "service/web2", "10.0.0.8:80"), (13, "config/size", null),
    ];

    // The times of these changes in the default space, for the releases that record them.
    private static readonly Dictionary<string, (DateTimeOffset Minute, int[] Seconds)> Stamps = new()
    {
        ["0.6.0"] = (new(2027, 1, 4, 13, 0, 0, TimeSpan.Zero), [41, 42, 43, 45, 46, 48, 49, 49, 50, 53, 54, 55]),
        ["0.7.0"] = (new(2027, 1, 8, 22, 24, 0, TimeSpan.Zero), [36, 37, 38, 40, 41, 42, 43, 44, 45, 53, 55, 56]),
    };

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_data_directory_of_0_1_1_opens_with_its_keys_history_and_leases()
    {
        await using var up = await OpenAsync("0.1.1");
        await using var client = await ConnectAsync(up, new());

        await AssertContentsAsync(up, client, revision: 13, leased: ["service/web1", "service/web2"]);
        AssertKeptItsData("0.1.1");
    }

    [Fact]
    public async Task A_backup_of_0_1_1_restores_with_its_keys_history_and_leases()
    {
        await using var up = await RestoreAsync("0.1.1", digest: "e0aad15b579c976b");
        await using var client = await ConnectAsync(up, new());

        await AssertContentsAsync(up, client, revision: 10, leased: ["service/web1"]);
    }

    [Fact]
    public async Task A_data_directory_of_0_2_0_also_opens_with_its_users_and_changed_membership()
    {
        await using var up = await OpenAsync("0.2.0");
        await using var client = await ConnectAsync(up, Root);

        await AssertAccessAsync(up, client, [ReadConfig, WriteServices]);
        var membership = await client.ListMembersAsync();
        Assert.Equal("node1", Assert.Single(membership.Members).Name);
        Assert.Equal((3L, 1280 * 1024), (membership.Version, membership.Limits.MaxValueBytes));
        await AssertContentsAsync(up, client, revision: 13, leased: ["service/web1", "service/web2"]);
        AssertKeptItsData("0.2.0");
    }

    [Theory]
    [InlineData("0.2.0", "de2aaa2df03168fb")]
    [InlineData("0.3.0", "b2ab374b12fb628f")]
    [InlineData("0.4.0", "05d5b4018e013330")]
    [InlineData("0.5.0", "15db2dfed8755a8f")]
    [InlineData("0.6.0", "bed6ad36c4153c27")]
    [InlineData("0.7.0", "881a557587c83849")]
    public async Task A_later_backup_also_restores_with_its_users(string release, string digest)
    {
        await using var up = await RestoreAsync(release, digest);
        await using var client = await ConnectAsync(up, Root);

        await AssertAccessAsync(up, client, [ReadConfig]);
        await AssertStampsAsync(client, release, revision: 10);
        await AssertContentsAsync(up, client, revision: 10, leased: ["service/web1"]);
    }

    [Theory]
    [InlineData("0.3.0", LastOfPool)]
    [InlineData("0.4.0", LastOfPool)]
    [InlineData("0.5.0", LastOfLaterPool)]
    [InlineData("0.6.0", LastOfStampedPool)]
    [InlineData("0.7.0", LastOfStampedPool)]
    public async Task The_data_directories_of_a_pool_also_open_with_their_key_spaces_and_their_observer(
        string release, long last)
    {
        var data = await ExtractAsync(release, "data");
        var identities = Identities();
        Assert.Equal(6, identities.Count);
        using var claim = await ClaimRecordedPortsAsync();
        await using var up = await RunningUp.StartAsync(data, RecordedPort, []);
        await using var client = await ConnectAsync(up, Root);

        Assert.Equal(
            [("node1", false), ("node2", false), ("node3", true)],
            (await client.ListMembersAsync()).Members.Select(member => (member.Name, member.IsObserver)));
        var spaces = await Poll.UntilAsync(
            () => client.ListSpacesAsync(), all => all.All(space => space.State == SpaceState.Ready));
        Assert.Equal(
            [("team-a", 2, 32 << 20, 5000), ("team-b", 1, 16 << 20, 0)],
            spaces.Select(s => (s.Name, s.Replicas.Count, s.Options.QuotaBytes, s.Options.RateLimit)));
        await AssertAccessAsync(up, client, [ReadConfig, WriteServices]);
        await AssertStampsAsync(client, release, revision: 13);
        await AssertContentsAsync(up, client, 13, leased: ["service/web1", "service/web2"], last: last);

        await using var a = await ConnectAsync(up, Root with { Space = "team-a" });
        await AssertAccessAsync(up, a, [ReadConfig, WriteServices], "team-a");
        await AssertContentsAsync(up, a, revision: 12, leased: ["service/web1", "service/web2"], "team-a");
        await using var b = await ConnectAsync(up, new() { Space = "team-b" });
        Assert.Equal([("owner", "b")], await ScanAsync(b, 0));

        await Poll.UntilAsync(
            async () => (await client.GetStatusAsync()).Nodes,
            nodes => nodes.Count == 3 && nodes.DistinctBy(node => (node.AppliedUid, node.Digest)).Count() == 1);
        Assert.Equal(identities, Identities());

        Dictionary<string, string> Identities() => Directory
            .GetFiles(data, "identity", SearchOption.AllDirectories).ToDictionary(file => file, File.ReadAllText);
    }

    [Theory]
    [InlineData("0.3.0", "default", 13, LastOfPool)]
    [InlineData("0.3.0", "team-a", 12, 12)]
    [InlineData("0.4.0", "default", 13, LastOfPool)]
    [InlineData("0.4.0", "team-a", 12, 12)]
    [InlineData("0.5.0", "default", 13, LastOfLaterPool)]
    [InlineData("0.5.0", "team-a", 12, 12)]
    [InlineData("0.6.0", "default", 13, LastOfStampedPool)]
    [InlineData("0.6.0", "team-a", 12, 12)]
    [InlineData("0.7.0", "default", 13, LastOfStampedPool)]
    [InlineData("0.7.0", "team-a", 12, 12)]
    public async Task An_encrypted_archive_restores_each_key_space(
        string release, string space, long revision, long last)
    {
        string[] archive =
            [await ExtractAsync(release, "archive"), "--key-file", Sample(release, "archive.keys"), "--space", space];
        var verified = await CommandRun.OfAsync(["archive", "verify", .. archive, "--all"]);
        var restored = await CommandRun.OfAsync(
            ["restore", .. archive, _folder.File("data"), "--nodes", "node1", "--keep-revision"]);
        Assert.All([verified, restored], run => Assert.True(run.Code == 0, run.Error));
        await using var up = await StartAsync();
        await using var client = await ConnectAsync(up, Root);

        await AssertAccessAsync(up, client, [ReadConfig, WriteServices]);
        if (space == "default") await AssertStampsAsync(client, release, revision);
        await AssertContentsAsync(up, client, revision, leased: ["service/web1", "service/web2"], last: last);
    }

    [Theory]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    public async Task The_deleted_and_the_replaced_key_space_that_were_kept_are_brought_back(string release)
    {
        using var claim = await ClaimRecordedPortsAsync();
        await using var up = await RunningUp.StartAsync(
            await ExtractAsync(release, "kept"), RecordedPort, ["--nodes", "1"]);

        foreach (var space in new[] { "deleted", "replaced" })
        {
            await RunAsync(up, "space", "undo", space);
            await using var client = await ConnectAsync(up, Root with { Space = space });
            await AssertAccessAsync(up, client, [ReadConfig, WriteServices], space);
            Assert.Equal(StateAt(12), await ScanAsync(client, 0));
        }
    }

    [Theory]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    public async Task A_pool_backup_restores_with_its_key_spaces(string release)
    {
        var backup = await ExtractAsync(release, "pool");
        var restored = await CommandRun.OfAsync(
            ["pool", "restore", backup, _folder.File("data"), "--nodes", "node1", "--keep-revision"]);
        Assert.True(restored.Code == 0, restored.Error);
        await using var up = await StartAsync();

        await using var a = await ConnectAsync(up, Root with { Space = "team-a" });
        await AssertAccessAsync(up, a, [ReadConfig, WriteServices], "team-a");
        await AssertContentsAsync(up, a, revision: 12, leased: ["service/web1", "service/web2"], "team-a");
        await using var b = await ConnectAsync(up, new() { Space = "team-b" });
        Assert.Equal([("owner", "b")], await ScanAsync(b, 0));
    }

    [Fact]
    public async Task A_revert_that_0_6_0_began_is_completed_from_its_saved_plan()
    {
        await ZipFile.ExtractToDirectoryAsync(Sample("0.6.0", "revert.zip"), _folder.Path);
        await using var up = await StartAsync();
        await using var client = await ConnectAsync(up, new());
        var (range, target) = (KeyRange.Prefix("k"), RevertTarget.ToRevision(1026));
        await Assert.ThrowsAsync<CompactedException>(() => client.RevertAsync(range, target));

        var result = await client.RevertAsync(range, target with { ResumeDirectory = _folder.File("reverts") });

        Assert.Equal(new RevertCounts(1025, 1, 0, 0), result.Counts);
        Assert.Equal(
            Enumerable.Range(0, 1025).Select(i => ($"k{i:D4}", (string?)$"v{i:D4}")), await ScanAsync(client, 0));
        Assert.Empty(Directory.GetFiles(_folder.File("reverts")));
    }

    [Fact]
    public async Task The_history_files_of_0_7_0_have_the_changes_that_its_memory_lacked()
    {
        await ZipFile.ExtractToDirectoryAsync(Sample("0.7.0", "history.zip"), _folder.Path);
        await using var up = await StartAsync();
        await using var client = await ConnectAsync(up, new());
        await Assert.ThrowsAsync<CompactedException>(() => ScanAsync(client, 2));

        var history = await client.GetHistoryAsync(new());
        await client.RevertAsync(KeyRange.Prefix("log"), RevertTarget.ToRevision(2));

        Assert.Equal([8, 7, 6, 5, 4, 3, 2], history.Entries.Select(entry => entry.Revision));
        Assert.Equal([("log", "v1" + new string('0', 600))], await ScanAsync(client, 0));
    }

    /// <summary>Waits until no other spec uses the recorded ports, and holds them until disposal.</summary>
    internal static Task<Socket?> ClaimRecordedPortsAsync() => Poll.UntilAsync(
        () => Task.FromResult(Ports.Claim(RecordedPort)), claim => claim is not null, TimeSpan.FromMinutes(5));

    private async Task<string> ExtractAsync(string release, string name)
    {
        await ZipFile.ExtractToDirectoryAsync(Sample(release, $"{name}.zip"), _folder.File(name));
        return _folder.File(name);
    }

    private static string Sample(string release, string name) =>
        Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Release", release, name);

    private Task<RunningUp> OpenAsync(string release)
    {
        var data = Directory.CreateDirectory(_folder.File("data", "node1")).FullName;
        foreach (var file in Directory.GetFiles(Sample(release, "data")))
            File.Copy(file, Path.Combine(data, Path.GetFileName(file)));
        return StartAsync();
    }

    private async Task<RunningUp> RestoreAsync(string release, string digest)
    {
        var backup = _folder.File("backup.rkv");
        File.Copy(Sample(release, "backup.rkv"), backup);
        var verified = await CommandRun.OfAsync(["verify", backup]);
        Assert.Equal(0, verified.Code);
        Assert.Contains(digest, verified.Output, StringComparison.Ordinal);
        string[] restore = ["restore", backup, _folder.File("data"), "--nodes", "node1", "--bump-revision", "0"];
        Assert.Equal(0, (await CommandRun.OfAsync(restore)).Code);
        return await StartAsync();
    }

    private Task<RunningUp> StartAsync() =>
        RunningUp.StartAsync(_folder.File("data"), _ => ["--no-grpc", "--nodes", "1"]);

    private static Task<RecoverKvClient> ConnectAsync(RunningUp up, RecoverKvClientOptions options) =>
        RecoverKvClient.ConnectAsync(
            [up.Contact.Split(',')[0]], options with { ConnectTimeout = Poll.Limit, Deadline = Poll.Limit });

    // A node that discards its data quarantines it in a subdirectory, and gets a new incarnation.
    private void AssertKeptItsData(string release)
    {
        Assert.Empty(Directory.GetDirectories(_folder.File("data", "node1")));
        Assert.Equal(
            File.ReadAllText(Sample(release, "data/identity")),
            File.ReadAllText(_folder.File("data", "node1", "identity")));
    }

    private static async Task AssertAccessAsync(
        RunningUp up, RecoverKvClient root, Permission[] permissions, string? space = null)
    {
        Assert.Equal(["app", "root"], await root.ListUsersAsync());
        Assert.Equal(permissions, (await root.GetRoleAsync("app")).Permissions);

        await using var app = await ConnectAsync(up, new() { User = "app", Password = "app-password", Space = space });
        Assert.True((await app.GetAsync("config/colour")).Exists);
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.PutAsync("config/colour", "black"));
        await Assert.ThrowsAsync<AuthenticationFailedException>(
            () => ConnectAsync(up, new() { User = "app", Password = "wrong", Space = space }));
    }

    private static async Task AssertStampsAsync(RecoverKvClient client, string release, long revision)
    {
        if (!Stamps.TryGetValue(release, out var stamps)) return;
        var (minute, seconds) = stamps;
        var expected = History.Where(change => change.Revision <= revision).Zip(seconds, (change, second) =>
            (change.Revision, (DateTimeOffset?)minute.AddSeconds(second), change.Revision == 12 ? "app" : "root"));

        var history = await client.GetHistoryAsync(new() { Before = revision + 1 });

        Assert.Equal(expected.Reverse(), history.Entries.Select(entry => (entry.Revision, entry.Time, entry.User!)));
    }

    private static async Task AssertContentsAsync(
        RunningUp up, RecoverKvClient client, long revision, string[] leased, string space = "default",
        long? last = null)
    {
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

        Assert.Equal("12 ttl 3600", (await RunAsync(up, "lease", "list", "--space", space)).Split(" left")[0]);
        Assert.DoesNotContain("lease 0", await RunAsync(up, "get", "session/a", "--with-revisions", "--space", space));
        await client.RevokeLeaseAsync(Lease);
        Assert.Equal(StateAt(revision).Where(item => !leased.Contains(item.Key)), await ScanAsync(client, 0));
        var next = (await client.PutAsync("new", "value")).Revision;
        // The controller adds the nodes' roles and the spaces' cluster ids to a catalogue of 0.3.0.
        var ofCatalogue = last is null ? 0 : await client
            .WatchAsync(default, new WatchOptions { FromRevision = last.Value + 1 }, up.Timeout)
            .TakeWhile(change => change.Revision < next).Where(change => ReservedPrefix.Begins(change.Item.Key))
            .DistinctBy(change => change.Revision).CountAsync();
        Assert.Equal((last ?? revision) + 2 + ofCatalogue, next);
    }

    // A cluster without authentication accepts any credentials.
    private static async Task<string> RunAsync(RunningUp up, params string[] arguments)
    {
        var (code, output, error) = await up.RunAsync(
            [.. arguments, "--user", "root", "--password-file", "-", "--timeout", "90"], "root-password\n");
        Assert.True(code == 0, error);
        return output;
    }

    private static IEnumerable<(string Key, string? Value)> StateAt(long revision) => History
        .Where(change => change.Revision <= revision).GroupBy(change => change.Key)
        .Select(changes => (changes.Key, changes.Last().Value)).Where(item => item.Value is not null)
        .OrderBy(item => item.Key, StringComparer.Ordinal);

    private static async Task<List<(string, string?)>> ScanAsync(RecoverKvClient client, long revision)
    {
        var items = new List<(string, string?)>();
        await foreach (var item in client.ScanAsync(new ScanOptions { Revision = revision }))
        {
            // The catalogue is compared through the list of spaces.
            if (!ReservedPrefix.Begins(item.Key)) items.Add((Text(item.Key.Bytes.Span), Text(item.Version.Value.Span)));
        }

        return items;
    }

    // One character per byte, so that binary keys compare too.
    private static string Text(ReadOnlySpan<byte> bytes) => System.Text.Encoding.Latin1.GetString(bytes);
}
