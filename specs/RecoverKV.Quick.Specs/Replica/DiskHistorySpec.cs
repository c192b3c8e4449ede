using Akka.Configuration;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Specs.Storage;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Replica;

/// <summary>R13: a replica whose disk does not keep up with its history files.</summary>
public sealed class DiskHistorySpec : TimeProvider, IDisposable
{
    private readonly HistoryFilesKit _kit = new();
    private readonly DataFolder _folder;
    private readonly DiskHistory _history;
    private readonly TaskCompletionSource _disk = new();
    private long _seconds = 1;

    public DiskHistorySpec()
    {
        _folder = DataFolder.Open(_kit.Folder.Path, Node(1));
        var settings = NodeSettings.Load(ConfigurationFactory.ParseString(
            """recoverkv { node = n1, members = ["n1@127.0.0.1:1"], data = d, history.keep-bytes = 1MiB }"""));
        _history = new DiskHistory(
            _kit.State, _folder, settings, new HistoryDisk(_folder.Path, 1), this, NoLogger.Instance, default);
    }

    public override long TimestampFrequency => 1;

    public override long GetTimestamp() => Volatile.Read(ref _seconds);

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeSeconds(_kit.Time);

    public void Dispose()
    {
        _disk.TrySetResult();
        _folder.Dispose();
        _kit.Dispose();
    }

    [Theory]
    [InlineData(4, 1, true)]
    [InlineData(6, 1, false)]
    [InlineData(0, 12_000_000, false)]
    public async Task Changes_wait_for_a_slow_disk_but_not_for_a_stalled_one_nor_without_bounds(
        int seconds, int bytes, bool isKept)
    {
        _kit.Spill("a", new string('x', bytes));
        await _history.Fit();
        _folder.HistoryWork = _disk.Task;
        for (var i = 0; i < 6; i++) _kit.Spill("a", new string('x', bytes));

        _seconds += seconds;
        _history.Tick(long.MaxValue);

        Assert.InRange(_history.HeldBytes, 1, 4 * (bytes + 200));
        _disk.SetResult();
        await _history.Fit();
        Assert.Equal(isKept ? 1 : _kit.State.Compacted, _history.Figures.Revision);
        var resumed = _kit.Spill("a", "later");
        await _history.Fit();
        _history.Tick(long.MaxValue);
        Assert.Equal((isKept ? 1 : resumed - 1, 0), (_history.Figures.Revision, _history.HeldBytes));
    }
}
