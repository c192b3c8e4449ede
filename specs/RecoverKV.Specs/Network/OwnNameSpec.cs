using System.Net;
using RecoverKV.Chaos;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Network;

/// <summary>A node whose ports all have the machine's own name as their host. The machine is a set of namespaces, and
/// its first address is a public one.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class OwnNameSpec : IDisposable
{
    private const string Warning = "other machines cannot reach";

    private const string Machine = """
        ip link set lo up
        for address in 192.0.2.1 10.6.0.1; do ip address add $address dev lo; done
        ip address add fd00::1 dev lo nodad
        mount --bind hosts /etc/hosts
        hostname db1
        echo ready
        exec "$@" 2>&1
        """;

    private const string Settings = """
        recoverkv {
          node = n1, members = ["n1@db1:4051"], data = data, tls.mode = off
          etcd { enabled = on, listen = ["http://db1:4052"], metrics-listen = ["http://db1:4053"] }
          http { enabled = on, host = db1, port = 4054, tls = off }
          actors { enabled = on, host = db1, port = 4055, tls = off }
          grpc { enabled = on, host = db1, port = 4056, tls = off }
        }
        """;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [NamespaceFact("--net", "--mount", "--uts")]
    public async Task Every_port_listens_only_on_the_IPv4_address_of_the_name() =>
        Assert.DoesNotContain(Warning, await AssertListensAsync("10.6.0.1", "fd00::1 db1\n10.6.0.1 db1"));

    [NamespaceFact("--net", "--mount", "--uts")]
    public Task A_name_with_only_an_IPv6_address_opens_no_IPv4_address() =>
        AssertListensAsync("fd00::1", "fd00::1 db1");

    [NamespaceFact("--net", "--mount", "--uts")]
    public Task An_address_of_the_name_that_is_on_no_interface_is_passed_over() =>
        AssertListensAsync("fd00::1", "10.7.0.1 db1\nfd00::1 db1");

    [NamespaceFact("--net", "--mount", "--uts")]
    public async Task A_loopback_line_in_the_hosts_file_does_not_hide_the_other_address() =>
        Assert.DoesNotContain(Warning, await AssertListensAsync("10.6.0.1 127.0.1.1", "127.0.1.1 db1\n10.6.0.1 db1"));

    [NamespaceFact("--net", "--mount", "--uts")]
    public async Task Every_port_warns_of_a_name_that_resolves_to_loopback()
    {
        var log = await AssertListensAsync("127.0.1.1", "127.0.1.1 db1");

        Assert.Equal(7, log.AsSpan().Count($"db1 resolves to the loopback address 127.0.1.1, so {Warning}"));
    }

    [NamespaceFact("--net", "--mount", "--uts")]
    public async Task A_name_whose_address_is_on_no_interface_stops_the_start()
    {
        await using var node = Start("10.7.0.1 db1");

        Assert.Contains("db1 resolves to 10.7.0.1, but this machine has no such address", await node.OutputAsync());
        Assert.NotEqual(0, await node.ExitCodeAsync());
    }

    private StartedProgram Start(string hosts)
    {
        File.WriteAllText(_folder.File("hosts"), $"127.0.0.1 localhost\n{hosts}\n");
        File.WriteAllText(_folder.File("node.conf"), Settings);
        return new(
            _folder.Path, ["node", "--config", "node.conf"],
            "unshare", "--map-root-user", "--net", "--mount", "--uts", "sh", "-ec", Machine, "sh");
    }

    // Returns the node's log.
    private async Task<string> AssertListensAsync(string addresses, string hosts)
    {
        await using var node = Start(hosts);
        Assert.Equal("ready", await node.LineAsync());
        string[] inside = ["nsenter", $"--target={node.Id}", "--preserve-credentials", "--user", "--net", "--mount"];
        await ListenersAsync(ports: 6);
        await Commands.RunAsync(
        [
            .. inside, .. TestedProgram.Command, "space", "create", "a", "--quota", "16MiB", "--replicas", "1",
            "--etcd-port", "4057", "--contact", "db1:4051", "--timeout", "50",
        ]);

        Assert.Equal(
            from port in Enumerable.Range(4051, 7)
            from address in addresses.Split(' ')
            select new IPEndPoint(IPAddress.Parse(address), port),
            await ListenersAsync(ports: 7));
        await StartedProgram.SignalAsync("TERM", node.Id);
        return await node.OutputAsync();

        Task<List<IPEndPoint>> ListenersAsync(int ports) => Poll.UntilAsync(
            async () => (await Commands.RunAsync([.. inside, "ss", "-Hltn"]))
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => IPEndPoint.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3]))
                .OrderBy(listener => (listener.Port, IPAddress.IsLoopback(listener.Address))).ToList(),
            listeners => listeners.DistinctBy(listener => listener.Port).Count() >= ports
                && listeners.Count >= ports * addresses.Split(' ').Length);
    }
}
