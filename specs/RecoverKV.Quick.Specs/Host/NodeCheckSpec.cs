using System.Net;
using System.Net.Sockets;
using Akka.Configuration.Hocon;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Host;
using RecoverKV.Testing;

namespace RecoverKV.Specs.Host;

public sealed class NodeCheckSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next();

    private string Data => _folder.File("var", "data");

    private string Valid =>
        $"recoverkv {{\nnode = a\nmembers = [\"a@127.0.0.1:{_port}\"]\ndata = {HoconText.Quote(Data)}\n}}\n";

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_new_node_passes_and_nothing_is_created()
    {
        var run = await CheckAsync();
        Assert.Equal((0, ""), (run.Code, run.Error));
        Assert.Empty(Files());
    }

    [Fact]
    public async Task It_passes_beside_the_holder_of_the_port_and_the_lock()
    {
        using var holder = new TcpListener(IPAddress.Loopback, _port);
        holder.Start();
        using var held = DataFolder.Open(Data, new NodeId("a"));
        var before = Files();
        var run = await CheckAsync();
        Assert.Equal((0, ""), (run.Code, run.Error));
        Assert.Contains($"In use now: 127.0.0.1:{_port}", run.Output, StringComparison.Ordinal);
        Assert.Equal(before, Files());
    }

    [Fact]
    public async Task All_problems_are_reported_at_once()
    {
        DataFolder.Open(Data, new NodeId("b")).Dispose();
        var run = await CheckAsync(
            "colour=red", "lease=soon", "durability=some", "etcd.enabled=on", "etcd.host=127.0.0.1",
            $"etcd.port={_port}", "etcd.certificate=no.pem", "etcd.key=no.key", "etcd.client-certificates=optional");
        string[] expected =
            ["colour", "durability", "lease", "no.pem", "no.key", "has this address already", "belongs to node b"];
        var lines = run.Error.TrimEnd().Split('\n');
        Assert.Equal((ExitCode.Usage, "", expected.Length), (run.Code, run.Output, lines.Length));
        Assert.All(expected.Zip(lines), pair => Assert.Contains(pair.First, pair.Second, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("\"?! x\"")]
    [InlineData("\"\"")]
    [InlineData("[x]")]
    [InlineData("{ x = 1 }")]
    [InlineData("on")]
    public void No_setting_hides_another_and_the_start_agrees(string value) => Assert.All(
        PathsIn(NodeSettings.Reference.GetValue("recoverkv"), "recoverkv"),
        path =>
        {
            var text = $"{Valid}{path} = {value}\n";
            List<Exception> problems = [];
            NodeConfig.Of(text, [], report: problems.Add);
            Assert.Equal(Record.Exception(() => NodeConfig.Of(text, []))?.Message, problems.FirstOrDefault()?.Message);
        });

    [Theory]
    [InlineData("members=[\"a@\"]")]
    [InlineData("node=b")]
    [InlineData("data=")]
    [InlineData("tls=on")]
    [InlineData("memory-limit=1")]
    [InlineData("frame-size=1")]
    public async Task One_mistake_is_one_line(string setting) =>
        Assert.Matches(@"^recoverkv: recoverkv\..*\n\z", (await CheckAsync(setting)).Error);

    [Theory]
    [InlineData("store.db")]
    [InlineData("member/snap/db")]
    [InlineData("journal.db/file")]
    public async Task A_directory_is_refused_in_the_words_of_the_start(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(Data, file))!);
        await File.WriteAllTextAsync(Path.Combine(Data, file), "x");
        var run = await CheckAsync();
        var start = Assert.Throws<NodeFailedException>(() => DataFolder.Open(Data, new NodeId("a")));
        Assert.Equal(new CommandRun(ExitCode.NotDone, "", $"recoverkv: {start.Message}\n"), run);
    }

    [Fact]
    public async Task A_quota_above_the_memory_is_a_warning()
    {
        var run = await CheckAsync("memory-limit=256MiB", "quota.memory=8GiB");
        Assert.Equal(0, run.Code);
        Assert.Contains("warning: recoverkv.quota.memory: 8192MiB is too much", run.Error, StringComparison.Ordinal);
    }

    private static IEnumerable<string> PathsIn(HoconValue value, string path) => !value.IsObject() ? []
        : value.GetObject().Items.SelectMany(
            item => PathsIn(item.Value, $"{path}.{item.Key}").Prepend($"{path}.{item.Key}"));

    private List<(string, DateTime)> Files() =>
    [
        .. Directory.GetFileSystemEntries(_folder.Path, "*", SearchOption.AllDirectories)
            .Select(path => (path, File.GetLastWriteTimeUtc(path))),
    ];

    private Task<CommandRun> CheckAsync(params string[] settings) => CommandRun.OfAsync(
        ["node", "--check", "--config", "-", .. settings.SelectMany(each => new[] { "--set", $"recoverkv.{each}" })],
        Valid);
}
