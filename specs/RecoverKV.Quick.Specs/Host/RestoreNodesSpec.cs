using System.Text.Json;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Host;

/// <summary>The option <c>--nodes</c> of <c>restore</c>, and the nodes that a backup records.</summary>
public sealed class RestoreNodesSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public RestoreNodesSpec()
    {
        var roster = new Roster
        {
            Version = 4,
            BasedOn = Epoch.Zero,
            Nodes = [new(new NodeId("a"), "a:1"), new(new NodeId("o"), "o:1", IsObserver: true)],
            MaxKeyBytes = 10,
            MaxValueBytes = 20,
        };
        var state = new KeyValueState();
        Backup.Write(_folder.File("backup"), state, new(Guid.NewGuid(), Uid.Zero, state.Totals, 8 << 20, roster));
    }

    public void Dispose() => _folder.Dispose();

    private Task<int> RestoreAsync(TestTerminal terminal, string nodes) => TestedCli.RunAsync(
        ["restore", _folder.File("backup"), _folder.File("out"), "--nodes", nodes, "--json"], terminal.Terminal);

    [Fact]
    public async Task Directories_are_named_by_id_and_the_report_has_the_recorded_nodes()
    {
        using var terminal = new TestTerminal();

        Assert.Equal(0, await RestoreAsync(terminal, "x@x:1,y@[::1]:2"));

        Assert.Equal(["x", "y"], Directory.GetDirectories(_folder.File("out")).Select(Path.GetFileName).Order());
        using var json = JsonDocument.Parse(terminal.Output);
        var source = json.RootElement.GetProperty("source");
        Assert.Equal(["x", "y"], json.RootElement.GetProperty("nodes").Deserialize<string[]>()!);
        Assert.Equal(["a@a:1"], source.GetProperty("members").Deserialize<string[]>()!);
        Assert.Equal(["o@o:1"], source.GetProperty("observers").Deserialize<string[]>()!);
    }

    [Theory]
    [InlineData("x@x:1,y", "\"y\" is not ID@HOST:PORT")]
    [InlineData("x@x", "\"x@x\" is not ID@HOST:PORT")]
    [InlineData("x@0.0.0.0:1", "at which other nodes can reach it")]
    [InlineData("x@h:1,y@H:1", "a different address for each node")]
    [InlineData("x@h:1,x@h:2", "distinct node IDs")]
    public async Task Unusable_addresses_are_refused(string nodes, string message)
    {
        using var terminal = new TestTerminal();

        Assert.Equal(2, await RestoreAsync(terminal, nodes));

        Assert.Contains(message, terminal.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_folder.File("out")));
    }
}
