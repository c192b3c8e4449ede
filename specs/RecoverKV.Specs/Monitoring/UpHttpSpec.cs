using System.Net;
using System.Net.Sockets;
using RecoverKV.Host;
using RecoverKV.Host.LocalCluster;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Monitoring;

/// <summary>The HTTP port as <c>recoverkv up</c> serves it.</summary>
public sealed class UpHttpSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = RunningUp.FreePorts();

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task It_prints_the_URLs_that_it_serves()
    {
        await using var up = Up("--http-port", $"{_port + 1}");
        var lines = await LinesUntilReadyAsync(up);

        Assert.Contains($"console at http://127.0.0.1:{_port + 1}/", lines);
        Assert.Contains($"metrics at http://127.0.0.1:{_port + 1}/metrics", lines);
        using var http = new HttpPort(_port + 1);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/")).Status);
        Assert.Equal(1, (await http.ScrapeAsync())["node_info", "node1"]);
    }

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task It_opens_no_HTTP_port_beside_a_port_that_is_not_the_default()
    {
        await using var up = Up();

        Assert.DoesNotContain(await LinesUntilReadyAsync(up), line => line.Contains("http", StringComparison.Ordinal));
        var file = Assert.Single(Directory.GetFiles(_folder.Path, "*.conf", SearchOption.AllDirectories));
        Assert.False(NodeConfig.Load(file, []).Http.Enabled);
    }

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task It_fails_if_a_chosen_port_is_in_use()
    {
        using var taken = Take(_port + 1);
        await using var up = Up("--http-port", $"{_port + 1}");

        Assert.Matches($"127.0.0.1:{_port + 1} is in use.*--http-port", await up.ErrorAsync());
        Assert.NotEqual(0, await up.ExitCodeAsync());
    }

    [Fact]
    public async Task A_port_in_use_is_only_a_warning_unless_the_user_chose_it()
    {
        using var taken = Take(_port + 2);
        var options = new LocalClusterOptions
        {
            Nodes = 2,
            Data = "unused",
            Port = 4051,
            HttpPort = _port + 1,
            PortTimeout = TimeSpan.Zero,
        };
        List<string> warnings = [];

        Assert.Equal([_port + 1], await new LocalNodes(options, _ => { }).CheckHttpPortsAsync(warnings.Add));

        Assert.Contains("node2 runs without the HTTP port", Assert.Single(warnings), StringComparison.Ordinal);
        var required = new LocalNodes(options with { IsHttpPortRequired = true }, _ => { });
        await Assert.ThrowsAsync<CommandFailedException>(() => required.CheckHttpPortsAsync(warnings.Add));
    }

    private static TcpListener Take(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        return listener;
    }

    private static async Task<List<string>> LinesUntilReadyAsync(StartedProgram up)
    {
        List<string> lines = [];
        while (lines is not [.., "cluster ready"]) lines.Add(await up.LineAsync());
        return lines;
    }

    private StartedProgram Up(params string[] options) =>
        new(_folder.Path, ["up", "--nodes", "1", "--port", $"{_port}", .. options]);
}
