using System.Diagnostics;
using System.Runtime.InteropServices;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Monitoring;

/// <summary>docker/healthcheck.sh against real nodes, outside a container.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class HealthCheckSpec
{
    private const string Remedy = "apt-get install curl";

    [ProgramFact("curl", Remedy)]
    public async Task It_asks_for_liveness_or_with_a_nodes_id_for_readiness()
    {
        await using var node = await ProbedNode.OpenAsync();
        Assert.Equal((0, "ok\n"), await CheckAsync(node.Port, node.HttpPortNumber));
        Assert.Equal((1, "the node is starting\n"), await CheckAsync(node.Port, node.HttpPortNumber, "a"));

        await node.StartAsync();

        await Poll.UntilAsync(() => CheckAsync(node.Port, node.HttpPortNumber, "a"), result => result == (0, "ok\n"));
    }

    [ProgramFact("curl", Remedy)]
    public async Task It_needs_no_certificate_for_a_node_with_TLS()
    {
        using var certificates = new TestCertificates("a");
        await using var node = await ProbedNode.OpenAsync(settings: certificates.Settings("a"));

        Assert.Equal((0, "ok\n"), await CheckAsync(node.Port, node.HttpPortNumber));
        Assert.Equal((1, "the node is starting\n"), await CheckAsync(node.Port, node.HttpPortNumber, "a"));
    }

    [ProgramFact("curl", Remedy)]
    public async Task It_asks_a_node_without_the_HTTP_port_for_its_status()
    {
        var ports = Ports.Take(2);
        using var folder = new TemporaryFolder();
        await using var node = new MonitoredNode(folder, "a", $"members = [\"a@127.0.0.1:{ports[0]}\"]");
        node.Start();

        var (_, output) = await Poll.UntilAsync(() => CheckAsync(ports[0], ports[1], "a"), result => result.Code == 0);
        Assert.Contains("ALIVE", output, StringComparison.Ordinal);
        Assert.Equal(0, (await CheckAsync(ports[0], ports[1])).Code);

        await node.KillAsync();
        Assert.Equal(1, (await CheckAsync(ports[0], ports[1])).Code);
    }

    private static Task<(int Code, string Output)> CheckAsync(int port, int httpPort, params string[] arguments) =>
        Programs.RunAsync(
            new ProcessStartInfo("sh", [Path.Combine(Repository.Root, "docker", "healthcheck.sh"), .. arguments])
            {
                Environment =
                {
                    ["PATH"] = $"{Path.GetDirectoryName(TestedProgram.Command[^1])}:"
                        + $"{Environment.GetEnvironmentVariable("PATH")}",
                    // As in the image, the program needs to find .NET.
                    ["DOTNET_ROOT"] = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory()),
                    ["HEALTHCHECK_CONTACT"] = $"127.0.0.1:{port}",
                    ["HEALTHCHECK_HTTP_PORT"] = $"{httpPort}",
                },
            });
}
