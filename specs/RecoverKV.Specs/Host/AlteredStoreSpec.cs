using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;

namespace RecoverKV.Specs.Host;

/// <summary>R11, integrity: a node whose data is not what the others have, although its disk says that all is
/// well.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class AlteredStoreSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task It_is_taken_out_of_service_and_comes_back_with_what_the_others_have()
    {
        await using (var up = await RunningUp.StartWithSettingsAsync(_folder.Path))
        {
            Assert.Equal(0, (await up.RunAsync(["load", "-"], "k1\tv1\nk2\tv2\nk3\tv3\n")).Code);
            Assert.Equal(0, (await up.RunAsync(["checkpoint"])).Code);
        }

        var store = _folder.File("node2", CheckpointFile.Name);
        // Nothing but the comparison with the other nodes can find this.
        AlteredCheckpoint.Write(
            store, key => [key.Key.Span.SequenceEqual("k2"u8) ? key with { Value = "other"u8.ToArray() } : key]);
        await using (var up = await RunningUp.StartWithSettingsAsync(_folder.Path))
        {
            await Poll.UntilAsync(() => Directory.GetDirectories(_folder.File("node2"), "retired-*").Length > 0);
            await AllAliveAsync(up);
            Assert.Equal(0, (await up.RunAsync(["checkpoint"])).Code);
            Assert.Equal("v2\n", (await up.RunAsync(["get", "k2"])).Output);
        }

        var state = new KeyValueState();
        using (var file = CheckpointFile.Open(store)) file.Load(state);
        Assert.Equal("v2"u8.ToArray(), state.Find("k2")!.Value.ToArray());
    }

    private static async Task AllAliveAsync(RunningUp up) =>
        await Poll.UntilAsync(() => up.RunAsync(["status"]), status => status.Output.Split("ALIVE").Length == 4);
}
