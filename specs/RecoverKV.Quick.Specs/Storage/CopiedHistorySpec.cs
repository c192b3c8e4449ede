using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Storage;

/// <summary>R13: a peer's history files, put before a replica's own.</summary>
public sealed class CopiedHistorySpec : IDisposable
{
    private const string Secret = "hunter2-hunter2";

    // Two replicas of one log. Their files end at different revisions, and some revisions span several.
    private readonly HistoryFilesKit _peer = new() { MaxBytes = 16 << 20 }, _own = new() { MaxBytes = 20 << 20 };

    private HistoryGap Gap => new(0, _own.Directory.Files.FirstOrDefault()?.After ?? _own.State.Compacted);

    public void Dispose()
    {
        _peer.Dispose();
        _own.Dispose();
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 1)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 100)]
    public async Task All_changes_are_there_once_whichever_files_were_lost(int seed, int lostFiles)
    {
        Write(seed);
        _own.Directory.Fit(_own.Directory.Files.Skip(lostFiles).Sum(file => file.Length));

        Assert.Equal(1, CopyAll(Gap).UpTo);

        await AssertWholeAsync(from: 1);
        _own.Reopen();
        Both(kit => kit.Spill("later", "v"));
        await AssertWholeAsync(from: 1);
        Assert.Equal(_own.Directory.Files.Count, _own.Directory.Files.DistinctBy(file => file.Path).Count());
        Assert.Empty(_own.Warnings);
    }

    [Fact]
    public async Task An_interrupted_copy_goes_on_after_each_file()
    {
        Write(seed: 6);
        _own.Directory.Clear();

        for (var added = 0; Gap.UpTo > 1; added++)
        {
            Assert.InRange(added, 0, _peer.Directory.Files.Count);
            var start = Gap;
            CopyAll(start, until: gap => gap.UpTo < start.UpTo);
            _own.Reopen();
            await AssertWholeAsync(from: Gap.UpTo);
        }
    }

    [Fact]
    public async Task What_was_erased_during_the_copy_is_left_out()
    {
        Both(kit => kit.Put("password", Secret));
        Both(kit => kit.Put("password", "rotated"));
        var erased = _own.State.Revision;
        Write(seed: 7);
        _own.Directory.Clear();

        Assert.Equal(erased, CopyAll(Gap with { Above = erased }, until: gap => gap.UpTo == erased).UpTo);

        Assert.Equal((true, false), (HasSecret(_peer), HasSecret(_own)));
        await AssertWholeAsync(from: erased);

        static bool HasSecret(HistoryFilesKit kit) => Directory.GetFiles(HistoryDirectory.Of(kit.Folder.Path))
            .Any(file => File.ReadAllText(file).Contains(Secret, StringComparison.Ordinal));
    }

    [Fact]
    public void A_damaged_file_or_one_that_leaves_a_gap_adds_nothing()
    {
        Write(seed: 8);
        _own.Directory.Clear();
        var (oldest, newest) = (_peer.Directory.Files[0], _peer.Directory.Files[^1]);

        Assert.Throws<FormatException>(() => Copy(oldest, Gap));
        Assert.Throws<FormatException>(() => Copy(newest, Gap, bytes => bytes[^1] ^= 1));
        Assert.Null(Copy(newest, Gap with { UpTo = Gap.UpTo - 1 }));
        Assert.Null(Copy(newest, Gap with { Next = newest.Path }));

        _own.Directory.DropCopy();
        Assert.Empty(_own.Directory.Files);
        Assert.Empty(Directory.GetFiles(HistoryDirectory.Of(_own.Folder.Path)));
    }

    private void Both(Action<HistoryFilesKit> change)
    {
        change(_peer);
        change(_own);
    }

    private void Write(int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < 16; i++)
        {
            WriteOperation[] puts =
            [
                .. Enumerable.Range(0, random.Next(1, 9)).Select(key =>
                    new WriteOperation(OperationKind.Put, $"k{key}", random.GetItems("abc"u8, 200_000))),
            ];
            Both(kit => kit.Do(puts));
            if (i == 15 || random.Next(3) == 0) Both(kit => kit.Compact(kit.State.Revision));
        }

        Assert.Equal(1, _peer.Directory.Files[0].After);
        Assert.InRange(_own.Directory.Files.Count, 4, 20);
    }

    private HistoryGap CopyAll(HistoryGap gap, Func<HistoryGap, bool>? until = null)
    {
        foreach (var file in _peer.Directory.Files.FindAll(file => file.After <= gap.UpTo).Reverse())
        {
            gap = Copy(file, gap)!;
            if (until?.Invoke(gap) == true) break;
        }

        _own.Directory.DropCopy();
        return gap;
    }

    private HistoryGap? Copy(HistoryFile file, HistoryGap gap, Action<byte[]>? change = null)
    {
        var bytes = File.ReadAllBytes(file.Path);
        change?.Invoke(bytes);
        _own.Directory.Receive(0, bytes.AsSpan(0, 100));
        _own.Directory.Receive(100, bytes.AsSpan(100));
        return _own.Directory.Prepend(file, gap, _own.State.Compacted);
    }

    // The counts of each revision show a change that is missing or doubled.
    private async Task AssertWholeAsync(long from)
    {
        var (expected, found) =
            (await _own.TwinReader.ListAsync(new(), default), await _own.Reader.ListAsync(new(), default));
        Assert.Equal(from, found.OldestRevision);
        Assert.Equal(expected.Entries.Where(entry => entry.Revision > from), found.Entries);
        Assert.Equal(await ValuesAsync(_own.TwinReader), await ValuesAsync(_own.Reader));

        async Task<List<string?>> ValuesAsync(HistoryReader reader) => await reader
            .ChangePagesAsync(KeyRange.All, from, _own.State.Revision, keysOnly: false, default)
            .SelectMany(page => page).Select(change => change.Before?.Text).ToListAsync();
    }
}
