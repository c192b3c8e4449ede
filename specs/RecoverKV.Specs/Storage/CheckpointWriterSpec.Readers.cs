using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

// Checkpoints that a backup, a peer or the archive is reading.
public sealed partial class CheckpointWriterSpec
{
    private const int NoSpace = 28;

    [Fact]
    public void A_reader_keeps_its_checkpoint_while_newer_ones_replace_it()
    {
        var old = SaveAndChange();
        var first = Read(null, "peer")!;

        AssertSaves();
        Do(Put("k2", "later"));
        var unread = _state.Applied;
        AssertSaves();
        Do(Put("k3", "later"));
        AssertSaves();

        Assert.Equal(first, Read(first.At, "peer"));
        Assert.Equal(old.Length, _open.ReplacedBytes);
        Assert.Equal(Current, Read(null, "backup"));
        Assert.Null(Read(unread, "archive"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replaced_checkpoint_is_closed_once_its_reader_is_done_or_silent(bool isDone)
    {
        SaveAndChange();
        var first = _open.Read(null, "peer", Contents.Of, _ => isDone)!;
        AssertSaves();
        Assert.NotEqual(0, _open.ReplacedBytes);

        _clock.Pass(isDone ? OpenCheckpoints.Repetition : OpenCheckpoints.Silence);

        AwaitCondition(() => _open.ReplacedBytes == 0, Timeout);
        Assert.Null(Read(first.At, "peer"));
    }

    [LinuxFact]
    public void A_full_disk_closes_the_replaced_checkpoints()
    {
        SaveAndChange();
        var first = Read(null, "peer")!;
        AssertSaves();

        using (new FailingSyncs((_, path) => path == Draft, NoSpace))
            Assert.IsType<CheckpointWriter.Failed>(Save());

        Assert.Null(Read(first.At, "peer"));
        Assert.Equal(Current, Read(null, "peer"));
    }

    [LinuxTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_backup_reads_an_offered_checkpoint_before_its_sync_and_whatever_the_result(bool fails)
    {
        var old = SaveAndChange();
        var before = Read(null, "peer");
        var finish = Assert.IsType<CheckpointWriter.Finish>(WriteParts());
        using var disk = new ManualResetEventSlim();
        using var slow = new FailingSyncs((_, path) => path == Draft && disk.Wait(2 * Timeout) && fails);

        Assert.IsType<CheckpointWriter.Offered>(Ask(finish with { Offers = true }));

        Assert.Equal(Current, Read(null, "backup"));
        Assert.Equal(old, File.ReadAllBytes(Store));
        disk.Set();
        Assert.IsType(
            fails ? typeof(CheckpointWriter.Failed) : typeof(CheckpointWriter.Done),
            _replica.ExpectMsg<object>(Timeout));
        Assert.Equal(Current, Read(_state.Applied, "backup"));
        Assert.Equal(fails ? before : Current, Read(null, "archive"));
    }

    private Contents Current => new(_state.Applied, _state.Digest);

    private Contents? Read(Uid? at, string reader) => _open.Read(at, reader, Contents.Of);

    private sealed record Contents(Uid At, ulong Digest)
    {
        public static Contents Of(CheckpointFile file) => new(file.Head.Base.Applied, file.Sum().Digest);
    }

    /// <summary>Its one timer fires only when time is passed.</summary>
    private sealed class ManualClock : TimeProvider
    {
        private long _ticks;
        private Action? _fire;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Volatile.Read(ref _ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _fire = () => callback(state);
            return base.CreateTimer(callback, state, global::System.Threading.Timeout.InfiniteTimeSpan, period);
        }

        public void Pass(TimeSpan time)
        {
            Interlocked.Add(ref _ticks, time.Ticks);
            _fire?.Invoke();
        }
    }
}
