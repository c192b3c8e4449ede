using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs;

/// <summary>R10: a data folder grows with the data, and not with the number of writes.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class BoundedFolderSpec : IDisposable
{
    private const long MiB = 1024 * 1024;
    private const int Rounds = 1500;
    private const int Keys = 400;
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    /// <summary>
    /// The state is some 100 KB here. Of the journal there are the writes since the last checkpoint was begun (1 MiB,
    /// and what came while it was made), 256 KiB for peers twice (log-memory, log.keep), as much again before the file
    /// gets shorter. Of history there is 1 MiB, and 2 MiB in its files.
    /// </summary>
    private const long Bound = 16 * MiB;

    /// <summary>SQLite's own log of the journal is apart: it keeps the length that it had when the disk was slowest,
    /// about 64 MiB at most.</summary>
    private const long LogBound = 80 * MiB;

    private const string Log = "journal.db-wal";

    [Fact]
    public async Task Six_hundred_thousand_overwrites_leave_a_small_folder()
    {
        await using var up = await RunningUp.StartWithSettingsAsync(
            _folder.Path, "checkpoint.bytes=1MiB", "log.keep=256KiB", "log-memory=256KiB", "durability=os",
            "history.keep-bytes=1MiB", "history.keep-disk=2MiB");
        await using var client = await RecoverKvClient.ConnectAsync(up.Contact.Split(','));
        var value = new byte[200];
        long written = 0;
        for (var round = 0; round < Rounds; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, Keys).Select(i =>
                client.PutAsync(i.ToString(CultureInfo.InvariantCulture), value)));
            written += Keys * value.Length;
        }

        Assert.True(written > 4 * Bound);
        Assert.All(Folders(), f => Assert.InRange(new FileInfo(Path.Combine(f, Log)).Length, 1, LogBound));
        // What is forgotten is given back in small steps.
        await Poll.UntilAsync(() => Folders().Max(Size) <= Bound, TimeSpan.FromMinutes(5));
    }

    private IEnumerable<string> Folders() => Enumerable.Range(1, 3).Select(i => _folder.File($"node{i}"));

    private static long Size(string folder) =>
        new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories)
            .Where(f => f.Name is not ("reserve" or Log)).Sum(f => f.Exists ? f.Length : 0);
}
