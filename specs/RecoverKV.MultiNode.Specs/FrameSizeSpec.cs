using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs;

/// <summary>Nodes with other frames than the default, and clients that know it from them only.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class FrameSizeSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task With_a_small_frame_many_large_values_at_once_are_stored_read_and_dumped()
    {
        await using var up = await RunningUp.StartWithSettingsAsync(
            _folder.Path, "frame-size=64KiB", "limits.value=23KiB", "batch.bytes=32KiB", "fetch.bytes=32KiB");
        var value = new string('v', 23 * 1024);
        var lines = string.Concat(Enumerable.Range(0, 60).Select(i => $"k{i}\t{value}\n"));

        AssertLoaded(60, await up.RunAsync(["load", "-"], lines));
        // Once more: now the answers carry what was replaced.
        AssertLoaded(60, await up.RunAsync(["load", "-"], lines));
        Assert.Equal((0, value + "\n", ""), await up.RunAsync(["get", "k7"]));
        var (code, dump, _) = await up.RunAsync(["dump"]);
        Assert.Equal((0, 60), (code, dump.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length));
        Assert.Equal(2, (await up.RunAsync(["put", "k", value + "v"])).Code);
    }

    [Fact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task With_a_large_frame_values_beyond_the_default_are_stored_replaced_and_read()
    {
        await using var up = await RunningUp.StartWithSettingsAsync(
            _folder.Path, "frame-size=16MiB", "limits.value=6MiB");
        var value = new string('v', 6 * 1024 * 1024);
        for (var i = 0; i < 2; i++) AssertLoaded(1, await up.RunAsync(["load", "-"], $"large\t{value}\n"));

        Assert.Equal((0, value + "\n", ""), await up.RunAsync(["get", "large"]));
        var (code, _, error) = await up.RunAsync(["load", "-"], $"large\t{value}v\n");
        Assert.Equal(
            (2, $"line 1: The value has {value.Length + 1} bytes; at most {value.Length} are allowed.\n"),
            (code, error));
    }

    private static void AssertLoaded(int keys, (int Code, string Output, string Error) run)
    {
        Assert.Equal((0, $"loaded {keys}, bad 0\n"), (run.Code, run.Output));
        Assert.Matches(@"\Ato take this back .*\n\z", run.Error);
    }
}
