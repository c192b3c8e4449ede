using RecoverKV.Client;
using RecoverKV.Specs.Fronts;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Network;

[Trait(Tier.Name, Tier.Full)]
public sealed class SlowNetworkSpec
{
    [Fact]
    public async Task Nodes_with_default_settings_connect_and_serve_over_round_trips_of_four_seconds()
    {
        var (ports, limit) = (Ports.Take(4), TimeSpan.FromMinutes(3));
        using var folder = new TemporaryFolder();
        await using var links = new DistantLinks("distant") { DelayMilliseconds = 2000 };
        var members = $"members = [\"a@127.0.0.1:{ports[0]}\", \"distant@127.0.0.1:{ports[1]}\"]";
        await using var near = new MonitoredNode(folder, "a", $"{members}, bind.port = {ports[2]}");
        await using var far = new MonitoredNode(folder, "distant", $"{members}, bind.port = {ports[3]}");
        links.Relay(ports[0], ports[2]);
        links.Relay(ports[1], ports[3]);

        near.Start();
        far.Start();

        await using var client = await RecoverKvClient.ConnectAsync(
            [$"127.0.0.1:{ports[0]}"], new() { Deadline = limit, ConnectTimeout = limit });
        await client.PutAsync("k", "v");
        Assert.Equal("v", (await client.GetAsync("k")).Text);
    }
}
