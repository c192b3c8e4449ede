using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Storage;

/// <summary>R13: the history files, and the pages that continue in them.</summary>
public sealed class HistoryFilesSpec : IDisposable
{
    private static readonly string Large = new('x', 100_000);

    private readonly HistoryFilesKit _kit = new();

    private string Path => HistoryDirectory.Of(_kit.Folder.Path);

    public void Dispose() => _kit.Dispose();

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 600, true)]
    [InlineData(3, 1 << 20, true)]
    [InlineData(4, 1 << 20, false)]
    public async Task Every_query_equals_that_of_a_state_that_is_never_compacted(int seed, int pageBytes, bool isBusy)
    {
        var random = new Random(seed);
        var stem = new string('k', 200);
        string[] keys = ["a", "a/", "a/1", "a/2", "a/b/1", "a:1", "b/1", "b/2", stem, $"{stem}/1"];
        (_kit.PageBytes, _kit.MaxBytes) = (pageBytes, 8 << 20);
        for (var i = 0; i < 120; i++) Change();
        var present = _kit.State.Revision;
        if (isBusy) _kit.Meanwhile = () => Change(mayBeLarge: false);
        KeyRange[] ranges =
        [
            KeyRange.All, KeyRange.Prefix("a/"), KeyRange.Prefix("a"), KeyRange.Between("a/1", "b/2"),
            KeyRange.Only("a/"), KeyRange.Only("b/2"), KeyRange.Only(keys[^1]), KeyRange.Prefix(keys[^2]),
        ];

        Assert.InRange(_kit.Directory.Files.Count, 2, 100);
        foreach (var range in ranges)
        {
            var options = new HistoryOptions { Range = range, Before = random.NextInt64(40, present), Limit = 30 };
            var (expected, listed) =
                (await _kit.TwinReader.ListAsync(options, default), await _kit.Reader.ListAsync(options, default));
            Assert.Equal(expected.Entries, listed.Entries);
            Assert.Equal((expected.More, 1), (listed.More, listed.OldestRevision));
            for (var i = 0; i < 12; i++)
            {
                var to = random.NextInt64(2, present + 1);
                var from = i % 2 == 0 ? to - 1 : random.NextInt64(1, to);
                Assert.Equal(await ChangesAsync(_kit.TwinReader, range, from, to), await ChangesAsync(range, from, to));
            }
        }

        for (var time = 1003L; time < 1100; time += 7)
        {
            var at = DateTimeOffset.FromUnixTimeSeconds(time);
            Assert.Equal(
                await _kit.TwinReader.RevisionAtAsync(KeyRange.All, at, default),
                await _kit.Reader.RevisionAtAsync(KeyRange.All, at, default));
        }

        void Change(bool mayBeLarge = true)
        {
            _kit.Time += (uint)random.Next(3);
            if (random.Next(12) == 0) _kit.Delete(KeyRange.Prefix(keys[random.Next(keys.Length)]));
            else
            {
                _kit.Do([.. Enumerable.Range(0, random.Next(1, 6)).Select(_ => new WriteOperation(
                    random.Next(3) == 0 ? OperationKind.Delete : OperationKind.Put, keys[random.Next(keys.Length)],
                    random.GetItems("abc"u8, mayBeLarge && random.Next(10) == 0 ? 150_000 : 3)))]);
            }

            if (random.Next(mayBeLarge ? 10 : 2) == 0) _kit.Compact(_kit.State.Revision - random.Next(4));
        }
    }

    [Fact]
    public async Task A_revision_that_spans_files_is_one_entry_and_is_read_in_pages()
    {
        _kit.MaxBytes = 3 << 20;
        _kit.Do([.. Enumerable.Range(0, 9000).Reverse()
            .Select(i => new WriteOperation(OperationKind.Put, $"a/{i:D4}", new byte[100]))]);
        _kit.Compact(_kit.Delete(KeyRange.Prefix("a/")));
        _kit.Spill("a/0007", "again");

        Assert.InRange(_kit.Directory.Files.Count, 3, 100);
        var listed = await _kit.Reader.ListAsync(new(), default);
        Assert.Equal((await _kit.TwinReader.ListAsync(new(), default)).Entries, listed.Entries);
        foreach (var (from, to) in new[] { (1, 2), (2, 3), (2, 4) })
            Assert.Equal(
                await ChangesAsync(_kit.TwinReader, KeyRange.All, from, to),
                await ChangesAsync(KeyRange.All, from, to));
    }

    [Fact]
    public async Task A_clients_compaction_erases_the_bytes_although_its_revision_is_only_in_the_files()
    {
        _kit.Put("password", "leaked-secret");
        var rotated = _kit.Put("password", "rotated");
        var later = _kit.Spill("password", "newest");
        Assert.True(FilesContain("leaked-secret"u8));

        _kit.Compact(rotated, isOwn: false);

        Assert.False(FilesContain("leaked-secret"u8));
        _kit.Reopen();
        await Assert.ThrowsAsync<CompactedException>(() => ChangesAsync(KeyRange.All, rotated - 1, rotated));
        Assert.Equal(["password rotated@3 newest@4"], await ChangesAsync(KeyRange.All, rotated, later));
        _kit.Compact(later, isOwn: false);
        Assert.False(Directory.Exists(Path));
    }

    [Fact]
    public async Task A_compaction_erases_the_whole_of_a_revision_that_spans_files()
    {
        _kit.MaxBytes = 2 << 20;
        foreach (var key in "abcd") _kit.Put($"{key}", key == 'd' ? "leaked-secret" : Large);
        var deleted = _kit.Delete(KeyRange.All);
        var later = _kit.Spill("a", "new");
        Assert.Contains(_kit.Directory.Files, file => file.After == deleted && file.Last == later);

        _kit.Compact(deleted, isOwn: false);
        _kit.Compact(deleted, isOwn: false);

        Assert.False(FilesContain("leaked-secret"u8));
        Assert.Equal([$"a @ new@{later}"], await ChangesAsync(KeyRange.All, deleted, later));
    }

    [Fact]
    public void Other_files_in_the_directory_stay()
    {
        _kit.Spill("a", "1");
        var notes = System.IO.Path.Combine(Path, "notes.changes");
        File.WriteAllText(notes, "mine");

        _kit.Reopen();

        Assert.Equal([notes], Directory.GetFiles(Path));
    }

    [Fact]
    public async Task A_file_that_cannot_be_opened_for_a_while_is_no_loss()
    {
        _kit.Spill("a", "1");
        using (File.OpenHandle(_kit.Directory.Files[0].Path, share: FileShare.None))
            await Assert.ThrowsAsync<IOException>(() => _kit.Reader.ListAsync(new(), default));

        Assert.Single((await _kit.Reader.ListAsync(new(), default)).Entries);
    }

    [Theory]
    [InlineData(50, "replica", 1)]
    [InlineData(51, "replica", 0)]
    [InlineData(50, "another incarnation", 0)]
    public void The_files_open_only_with_a_checkpoint_that_they_have_seen(long uid, string replica, int files)
    {
        var synced = _kit.Spill("a", "1");
        _kit.Directory.Sync(50);
        _kit.Spill("a", "2");

        _kit.Reopen(uid, replica);

        Assert.Equal(Enumerable.Repeat(synced, files), _kit.Directory.Files.Select(file => file.Last));
        Assert.Equal(files > 0, Directory.Exists(Path));
        Assert.All(_kit.Directory.Files, file => Assert.Equal(file.Length, new FileInfo(file.Path).Length));
    }

    [Fact]
    public async Task Changes_that_are_missing_end_the_older_history()
    {
        _kit.Spill("a", "1");
        var hook = _kit.State.Compacting;
        _kit.State.Compacting = null;
        var missed = _kit.Spill("a", "2");
        Assert.Equal(missed, (await _kit.Reader.WindowAsync(KeyRange.All, default)).OldestRevision);

        _kit.State.Compacting = hook;
        _kit.Spill("a", "3");

        Assert.Equal(missed, (await _kit.Reader.WindowAsync(KeyRange.All, default)).OldestRevision);
    }

    [Fact]
    public async Task The_oldest_files_go_for_their_size_and_their_age()
    {
        _kit.MaxBytes = 2 << 20;
        for (var i = 0; i < 60; i++, _kit.Time++) _kit.Spill("a", $"{i}{Large}");
        Assert.InRange(Directory.GetFiles(Path).Sum(file => new FileInfo(file).Length), 3 << 19, 2 << 20);

        _kit.Directory.Expire(1054);

        var listed = await _kit.Reader.ListAsync(new(), default);
        Assert.Equal(
            [1059, 1058, 1057, 1056, 1055], listed.Entries.Select(entry => entry.Time!.Value.ToUnixTimeSeconds()));
        Assert.Equal(1054, listed.OldestTime!.Value.ToUnixTimeSeconds());
        Assert.Empty(_kit.Warnings);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(20)]
    [InlineData(1000)]
    [InlineData(-1)]
    public async Task Damage_costs_the_older_history_and_gives_no_wrong_value(int offset)
    {
        _kit.MaxBytes = 2 << 20;
        for (var i = 0; i < 15; i++) _kit.Spill("a", $"{i}{Large}");
        var damaged = _kit.Directory.Files[2];
        var bytes = File.ReadAllBytes(damaged.Path);
        if (offset >= 0) bytes[offset] ^= 0x40;
        File.WriteAllBytes(damaged.Path, offset >= 0 ? bytes : bytes[..^1]);

        var listed = await _kit.Reader.ListAsync(new(), default);

        Assert.Equal((damaged.Last, 16 - damaged.Last), (listed.OldestRevision, listed.Entries.Count));
        Assert.Contains(damaged.Path, Assert.Single(_kit.Warnings));
        Assert.Equal(
            await ChangesAsync(_kit.TwinReader, KeyRange.All, damaged.Last, 16),
            await ChangesAsync(KeyRange.All, damaged.Last, 16));
        Assert.False(File.Exists(damaged.Path));
    }

    // The sample has puts of app/color, app/size and app/color, and the deletion of both.
    [Fact]
    public void The_sample_of_format_1_opens_whole()
    {
        var sample = System.IO.Path.Combine(Repository.Root, "specs", "RecoverKV.Quick.Specs", "Storage", "history-1");
        Directory.CreateDirectory(Path);
        foreach (var file in new DirectoryInfo(sample).GetFiles()) file.CopyTo(System.IO.Path.Combine(Path, file.Name));
        _kit.Reopen(9);
        var (reader, entries) = (new HistoryFilesReader(_kit.Directory.Files), new List<string>());

        reader.Revisions(KeyRange.Prefix("app/"), 1, 5, entry =>
        {
            var time = entry.Time?.ToUnixTimeSeconds();
            entries.Add($"{entry.Revision} {time} {entry.Created}{entry.Changed}{entry.Deleted}");
            return true;
        });
        var (color, _) = reader.FirstChanges(KeyRange.Only("app/color"), 3, 5, new(default, Limit: 9), 1000);

        Assert.Equal(["5 1001 002", "4 1001 010", "3 1001 100", "2 1000 100"], entries);
        Assert.Equal(("blue", true), (color["app/color"].Before!.Text, color["app/color"].EndsAbsent));
    }

    private bool FilesContain(ReadOnlySpan<byte> text) =>
        Directory.GetFiles(Path).SelectMany(File.ReadAllBytes).ToArray().AsSpan().IndexOf(text) >= 0;

    private Task<List<string>> ChangesAsync(KeyRange range, long from, long to) =>
        ChangesAsync(_kit.Reader, range, from, to);

    private static async Task<List<string>> ChangesAsync(HistoryReader reader, KeyRange range, long from, long to) =>
        await reader.ChangePagesAsync(range, from, to, keysOnly: false, default).SelectMany(page => page)
            .Select(c => $"{c.Key} {c.Before?.Text}@{c.Before?.ModRevision} {c.After?.Text}@{c.After?.ModRevision}")
            .ToListAsync();
}
