using System.Buffers.Binary;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Memory;

public sealed class ByteBudgetSpec
{
    private const int MiB = 1024 * 1024;
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1), Short = TimeSpan.FromMilliseconds(10);

    private readonly ByteBudget _budget = new(8 * MiB);

    [Fact]
    public async Task Budgets_with_one_total_wait_for_each_other_and_keep_nothing_of_a_refusal()
    {
        var (first, second) = (new ByteBudget(6 * MiB, _budget), new ByteBudget(6 * MiB, _budget));
        Assert.True(first.TryTake(5 * MiB));

        Assert.False(second.TryTake(4 * MiB));
        Assert.False(await second.TakeAsync(4 * MiB, Short, default));
        await Assert.ThrowsAsync<OperationCanceledException>(
            () => second.TakeAsync(4 * MiB, Long, new CancellationToken(true)).AsTask());
        Assert.Equal((0, 6 * MiB, 5 * MiB), (second.Taken, second.Free, _budget.Taken));
        second.Add(MiB);
        Assert.Equal(2 * MiB, second.Free);
        second.Return(MiB);

        var waiting = second.TakeAsync(4 * MiB, Long, default).AsTask();
        Assert.Equal(1, first.Waiting);
        first.Return(5 * MiB);
        Assert.True(await waiting);
        Assert.Equal((0, 4 * MiB, 4 * MiB), (first.Taken, second.Taken, _budget.Taken));
    }

    [Fact]
    public async Task Large_amounts_are_served_in_order_as_memory_returns()
    {
        Assert.True(await TakeAsync(6 * MiB));
        var (first, second) = (TakeAsync(4 * MiB), TakeAsync(MiB));
        Assert.Equal((2, 6 * MiB), (_budget.Waiting, _budget.Taken));

        _budget.Return(3 * MiB);
        Assert.True(await first);
        Assert.Equal((1, 7 * MiB), (_budget.Waiting, _budget.Taken));

        _budget.Return(MiB);
        Assert.True(await second);
    }

    [Fact]
    public async Task Small_amounts_pass_the_large_ones_that_wait()
    {
        Assert.True(await TakeAsync(_budget.MaxLarge));
        var large = TakeAsync(ByteBudget.Small + 1);

        for (var i = 0; i < 8; i++) Assert.True(await TakeAsync(ByteBudget.Small));
        var small = TakeAsync(1);
        _budget.Return(ByteBudget.Small);

        Assert.True(await small);
        Assert.False(large.IsCompleted);
    }

    [Fact]
    public async Task A_holder_that_stops_waiting_takes_nothing_and_lets_the_next_one_pass()
    {
        using var cancel = new CancellationTokenSource();
        Assert.True(await TakeAsync(4 * MiB));
        Assert.False(await _budget.TakeAsync(4 * MiB, Short, default));
        var (first, second) = (_budget.TakeAsync(4 * MiB, Long, cancel.Token).AsTask(), TakeAsync(MiB));

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.True(await second);
        Assert.Equal((0, 5 * MiB), (_budget.Waiting, _budget.Taken));
    }

    [Fact]
    public async Task An_amount_that_can_never_fit_does_not_wait() =>
        Assert.False(await _budget.TakeAsync(8 * MiB, Timeout.InfiniteTimeSpan, default).AsTask().WaitAsync(Long));

    [Fact]
    public async Task Many_holders_never_exceed_it_and_all_get_their_turn()
    {
        await Task.WhenAll(Enumerable.Range(1, 50).Select(holder => Task.Run(async () =>
        {
            for (var i = 0; i < 200; i++)
            {
                Assert.True(await TakeAsync(holder * 20_000));
                await Task.Yield();
                Assert.InRange(_budget.Taken, 1, _budget.MaxBytes);
                _budget.Return(holder * 20_000);
            }
        })));

        Assert.Equal((0, 0), (_budget.Waiting, _budget.Taken));
    }

    [Fact]
    public async Task A_large_frame_waits_for_all_of_its_memory_and_returns_it()
    {
        var bytes = new byte[Frame.Header + MiB];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, MiB);
        using var stream = new MemoryStream(bytes);
        using var reader = new FrameReader(2 * MiB, _budget);
        Assert.True(await TakeAsync(_budget.MaxLarge));
        while (!reader.NeedsMemory) reader.Received(await stream.ReadAsync(reader.GetMemory()));

        var reserved = reader.ReserveAsync(Long);
        Assert.Equal((1, reader.Kept), (_budget.Waiting, stream.Position));
        _budget.Return(_budget.MaxLarge);
        await reserved;
        reader.Received(await stream.ReadAsync(reader.GetMemory()));

        Assert.True(reader.TryRead(out var frame));
        Assert.Equal((MiB, bytes.Length), (frame.Length, _budget.Taken));
        reader.GetMemory();
        Assert.Equal(0, _budget.Taken);
    }

    [Fact]
    public async Task While_memory_is_short_any_frame_above_the_smallest_buffer_is_reserved()
    {
        const int length = 20_000;
        var bytes = new byte[Frame.Header + length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, length);
        using var stream = new MemoryStream(bytes);
        using var reader = new FrameReader(2 * MiB, _budget) { IsShort = true };
        while (!reader.NeedsMemory) reader.Received(await stream.ReadAsync(reader.GetMemory()));
        Assert.Equal(4096, stream.Position);

        await reader.ReserveAsync(Long);
        reader.Received(await stream.ReadAsync(reader.GetMemory()));

        Assert.True(reader.TryRead(out var frame));
        Assert.Equal((length, bytes.Length, 0), (frame.Length, _budget.Taken, reader.UnreservedBytes));
        Assert.Equal((4096, 0), (reader.GetMemory().Length, _budget.Taken));
    }

    private Task<bool> TakeAsync(long bytes) => _budget.TakeAsync(bytes, Long, default).AsTask();
}
