using RecoverKV.Chaos;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Memory;

/// <summary>What a state reports to the memory account, against the heap that it really takes.</summary>
public sealed class StateMemorySpec(ITestOutputHelper output)
{
    [Theory]
    [InlineData(8, 0, "range")]
    [InlineData(100, 50, "range")]
    [InlineData(40, 400, "lease")]
    [InlineData(8, 0, "lease")]
    [InlineData(16, 16, "ttl")]
    [InlineData(16, 53_000, "range")]
    [InlineData(30_000, 0, "range")]
    public Task All_keys_are_deleted_at_once_in_the_memory_that_they_needed(int keyBytes, int valueBytes, string how) =>
        AssertPassesAsync(nameof(MeasuredState.DeleteAtOnce), $"{keyBytes}", $"{valueBytes}", how);

    [Fact]
    public Task A_replay_without_ticks_frees_compacted_changes_as_fast_as_data_arrives() =>
        AssertPassesAsync(nameof(MeasuredState.ReplayWithoutTicks));

    [Fact]
    public Task The_parts_of_a_checkpoint_keep_no_freed_segments_in_memory() =>
        AssertPassesAsync(nameof(MeasuredState.DeleteDuringCheckpoint));

    private async Task AssertPassesAsync(params string[] arguments)
    {
        var (code, figures, error) = await Commands.TryAsync(
        [
            Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet",
            typeof(MeasuredState).Assembly.Location, nameof(MeasuredState), .. arguments,
        ]);
        output.WriteLine(figures);
        Assert.True(code == 0, error);
    }
}
