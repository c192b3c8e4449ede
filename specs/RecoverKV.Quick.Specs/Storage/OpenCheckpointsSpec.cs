using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: readers keep their checkpoint while newer ones replace it, until they fall silent or its space is
/// needed.</summary>
public sealed class OpenCheckpointsSpec : CheckpointFileFixture
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ManualTime _time = new();

    private string Draft => Store + CheckpointFile.Anew;

    [Fact]
    public void Each_reader_keeps_the_file_that_it_began_with()
    {
        using var open = new OpenCheckpoints(Store, _time);
        Assert.Null(Read(open, null));
        var first = Replace(open, "one");
        Assert.Equal(("one", "one", 0), (Read(open, null), Read(open, null, "bob"), open.ReplacedBytes));
        var second = Replace(open, "two");
        Assert.Equal("two", Read(open, null, "eve"));
        Replace(open, "three");

        Assert.Equal(
            ("one", "one", "two", "three"),
            (Read(open, first.At), Read(open, first.At, "bob"), Read(open, second.At, "eve"), Read(open, null)));
        Assert.Equal(first.Bytes + second.Bytes, open.ReplacedBytes);
    }

    [Fact]
    public void A_file_without_readers_is_gone_when_it_is_replaced()
    {
        using var open = new OpenCheckpoints(Store, _time);
        var first = Replace(open, "one");
        var second = Replace(open, "two");
        Assert.Equal((null, "two", 0), (Read(open, first.At), Read(open, second.At), open.ReplacedBytes));
    }

    [Fact]
    public void A_finished_file_gives_way_first_then_the_newest_replaced_one_and_the_current_one_never()
    {
        using var open = new OpenCheckpoints(Store, _time);
        var finished = Replace(open, "nil");
        open.Read(null, "joe", file => file.Head, isLast: _ => true);
        var (first, oldest) = (Replace(open, "one"), open.Hold("ann")!);
        var (second, older) = (Replace(open, "two"), open.Hold("bob")!);
        Replace(open, "three");
        var current = open.Hold("eve")!;

        open.GiveWay(first.Bytes + second.Bytes);
        Assert.Equal((null, "one", "two"), (Read(open, finished.At), ValueOf(oldest), ValueOf(older)));
        open.GiveWay(first.Bytes + second.Bytes - 1);
        Assert.Throws<ObjectDisposedException>(() => ValueOf(older));
        Assert.Equal((null, "one", first.Bytes), (Read(open, second.At), ValueOf(oldest), open.ReplacedBytes));
        open.GiveWay(0);
        Assert.Equal((null, "three", 0), (Read(open, first.At), ValueOf(current), open.ReplacedBytes));
    }

    [Fact]
    public void A_read_during_which_its_file_gives_way_has_no_result()
    {
        using var open = new OpenCheckpoints(Store, _time);
        Replace(open, "one");
        Assert.Null(open.Read(null, "ann", file =>
        {
            Replace(open, "two");
            open.GiveWay(0);
            return ValueOf(file);
        }));
    }

    [Fact]
    public async Task A_file_is_closed_when_its_last_reader_has_been_silent()
    {
        using var open = new OpenCheckpoints(Store, _time);
        var first = Replace(open, "one");
        Read(open, null);
        Replace(open, "two");

        await _time.SweepAfterAsync(OpenCheckpoints.Silence - Second);
        Assert.Equal("one", Read(open, first.At, "bob"));
        await _time.SweepAfterAsync(OpenCheckpoints.Silence - Second);
        Assert.Equal(first.Bytes, open.ReplacedBytes);
        await _time.SweepAfterAsync(Second);
        Assert.Equal((null, 0), (Read(open, first.At), open.ReplacedBytes));
    }

    [Fact]
    public async Task After_the_last_request_a_file_waits_only_for_its_repetition()
    {
        using var open = new OpenCheckpoints(Store, _time);
        var first = Replace(open, "one");
        open.Read(null, "ann", ValueOf, isLast: _ => true);
        Replace(open, "two");

        await _time.SweepAfterAsync(OpenCheckpoints.Repetition - Second);
        Assert.Equal(first.Bytes, open.ReplacedBytes);
        await _time.SweepAfterAsync(Second);
        Assert.Equal(0, open.ReplacedBytes);
    }

    [Fact]
    public async Task A_hold_lasts_until_it_is_released()
    {
        using var open = new OpenCheckpoints(Store, _time);
        var (first, held) = (Replace(open, "one"), open.Hold("ann")!);
        Replace(open, "two");

        await _time.SweepAfterAsync(TimeSpan.FromDays(1));
        Assert.Equal((first.Bytes, "one"), (open.ReplacedBytes, ValueOf(held)));
        open.Release("ann");
        await _time.SweepAfterAsync(Second);
        Assert.Equal(0, open.ReplacedBytes);
    }

    [Fact]
    public void An_offered_file_is_the_newest_before_and_after_it_gets_its_name()
    {
        using var open = new OpenCheckpoints(Store, _time);
        var first = Replace(open, "one");
        WriteDraft("two");
        var offered = open.Offer(Draft);
        Assert.Equal(("one", "two", 0), (Read(open, first.At), Read(open, null, "bob"), open.ReplacedBytes));

        open.Replace(() => CheckpointName.Give(Draft, Store), offered);

        Assert.Same(offered, open.Hold("eve"));
        Assert.Equal(first.Bytes, open.ReplacedBytes);
    }

    [Fact]
    public void A_withdrawn_file_serves_only_the_readers_that_have_begun()
    {
        using var open = new OpenCheckpoints(Store, _time);
        Replace(open, "one");
        var second = WriteDraft("two");
        var offered = open.Offer(Draft);
        Assert.Equal("two", Read(open, null));

        open.Withdraw(offered);
        File.Delete(Draft);

        Assert.Equal(("two", "one"), (Read(open, second.At), Read(open, null, "bob")));
        Assert.Equal(second.Bytes, open.ReplacedBytes);
    }

    [Fact]
    public void A_file_of_an_earlier_format_is_read_but_not_held()
    {
        using var open = new OpenCheckpoints(Store, _time);
        UseSample("store-v3.db");
        var totals = open.Read(null, "ann", file => file.Sum());
        var at = Load().Head!.Base.Applied;
        Assert.Equal((5, null), (totals!.Keys, open.Hold("ann")));

        Replace(open, "one");

        Assert.Equal((null, 0), (Read(open, at), open.ReplacedBytes));
    }

    private static string? Read(OpenCheckpoints open, Uid? at, string reader = "ann") => open.Read(at, reader, ValueOf);

    private static string ValueOf(CheckpointFile file) =>
        System.Text.Encoding.UTF8.GetString(file.Keys().Single().Value.Span);

    private (Uid At, long Bytes) WriteDraft(string value)
    {
        Do(Put("k", value));
        var capture = State.Capture();
        StoredCheckpoint.Write(Draft, capture, Head(capture));
        return (State.Applied, new FileInfo(Draft).Length);
    }

    private (Uid At, long Bytes) Replace(OpenCheckpoints open, string value)
    {
        var draft = WriteDraft(value);
        open.Replace(() => CheckpointName.Give(Draft, Store));
        return draft;
    }

    private sealed class ManualTime : TimeProvider
    {
        private long _ticks;
        private TimerCallback? _sweep;
        private TaskCompletionSource? _sweeping;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        /// <summary>The sweep runs on another thread. It holds the lock of the open files when it reads the clock or
        /// stops its timer, so every later call sees its result.</summary>
        public Task SweepAfterAsync(TimeSpan time)
        {
            _ticks += time.Ticks;
            _sweeping = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _sweep!(null);
            return _sweeping.Task.WaitAsync(TimeSpan.FromSeconds(30));
        }

        public override long GetTimestamp()
        {
            var now = _ticks;
            _sweeping?.TrySetResult();
            return now;
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _sweep = callback;
            return new Timer(this);
        }

        private sealed class Timer(ManualTime time) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

            public void Dispose() => time._sweeping?.TrySetResult();

            public ValueTask DisposeAsync() => throw new NotSupportedException();
        }
    }
}
