using System.Net;
using System.Net.Sockets;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Fronts;

[Trait(Tier.Name, Tier.Slow)]
public sealed class RestartedPortSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next(6);

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public async Task A_restarted_node_keeps_its_port_but_refuses_connections_until_it_serves()
    {
        using EtcdClient etcd = new(_port + 2), probes = new(_port + 4);
        await using (Start(0))
        await using (Start(1))
            await Poll.UntilAsync(() => RespondsAsync(etcd, "/readyz"));

        await using var first = Start(0);
        await Poll.UntilAsync(() => RespondsAsync(probes, "/metrics"));

        using var client = new TcpClient();
        var refusal = await Assert.ThrowsAsync<SocketException>(() => client.ConnectAsync("127.0.0.1", _port + 2));
        Assert.Equal(SocketError.ConnectionRefused, refusal.SocketErrorCode);
        using var rival = new TcpListener(IPAddress.Loopback, _port + 2);
        Assert.Throws<SocketException>(rival.Start);

        await using var second = Start(1);
        await Poll.UntilAsync(() => RespondsAsync(etcd, "/readyz"));
        Assert.True(await etcd.PutAsync("k") > 1);
    }

    private static async Task<bool> RespondsAsync(EtcdClient client, string path)
    {
        try
        {
            using var response = await client.Http.GetAsync(path);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    // With this lease, a node without its peer counts as cut off only after 15 s.
    private StartedProgram Start(int node)
    {
        File.WriteAllText(_folder.File($"{node}.conf"), $$"""
            recoverkv {
              node = n{{node}}, members = ["n0@127.0.0.1:{{_port}}", "n1@127.0.0.1:{{_port + 1}}"]
              data = n{{node}}, secret = 0123456789abcdef, lease = 3s
              etcd { enabled = on, port = {{_port + 2 + node}} }
              etcd.metrics-listen = ["http://127.0.0.1:{{_port + 4 + node}}"]
            }
            """);
        return new StartedProgram(_folder.Path, ["node", "--config", $"{node}.conf"]);
    }
}
