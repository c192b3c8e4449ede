using System.Text;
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
        Alter(store, "k2", "other");
        await using (var up = await RunningUp.StartWithSettingsAsync(_folder.Path))
        {
            await Poll.UntilAsync(() => Directory.GetDirectories(_folder.File("node2"), "retired-*").Length > 0);
            await AllAliveAsync(up);
            Assert.Equal(0, (await up.RunAsync(["checkpoint"])).Code);
            Assert.Equal("v2\n", (await up.RunAsync(["get", "k2"])).Output);
        }

        Assert.Equal("v2"u8.ToArray(), Read(store).State.Find("k2")!.Value.ToArray());
    }

    private static async Task AllAliveAsync(RunningUp up) =>
        await Poll.UntilAsync(() => up.RunAsync(["status"]), status => status.Output.Split("ALIVE").Length == 4);

    private static (CheckpointHead Head, KeyValueState State) Read(string store)
    {
        var state = new KeyValueState();
        return (CheckpointReader.Load(store, state)!, state);
    }

    // With checksums that are right: nothing but the comparison with others can find it.
    private static void Alter(string store, string key, string value)
    {
        var (head, state) = Read(store);
        var before = state.Keys.Find(key)!.Value;
        var after = before with { Value = Encoding.UTF8.GetBytes(value) };
        var part = new StatePart();
        part.Keys.Add(after);
        using var file = CheckpointFile.Open(store);
        file.Begin(all: false);
        file.Write(part);
        var digest = head.Totals.Digest - KeySpace.DigestOf(before) + KeySpace.DigestOf(after);
        file.Finish(head with { Totals = head.Totals with { Digest = digest } });
    }
}
