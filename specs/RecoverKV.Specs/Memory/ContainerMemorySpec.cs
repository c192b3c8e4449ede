using RecoverKV.Client;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Memory;

[Trait(Tier.Name, Tier.Slow)]
public sealed class ContainerMemorySpec
{
    [LinuxTheory]
    [InlineData("5a")]
    [InlineData("46")]
    public async Task The_threshold_of_high_load_does_not_change_what_a_container_has(string hexPercent)
    {
        using var folder = new TemporaryFolder();
        var address = $"127.0.0.1:{Ports.Next()}";
        File.WriteAllText(
            folder.File("node.conf"), $$"""recoverkv { node = a, members = ["a@{{address}}"], data = d }""");
        await using var node = new StartedProgram(
            folder.Path, ["node", "--config", "node.conf"],
            ["DOTNET_GCTotalPhysicalMemory=40000000", $"DOTNET_GCHighMemPercent={hexPercent}"]);
        await using var client = await RecoverKvClient.ConnectAsync(
            address, new() { ConnectTimeout = Poll.Limit, Deadline = Poll.Limit }, node.Timeout);
        await client.PutAsync("key", "value", node.Timeout);

        var status = await client.GetStatusAsync(node.Timeout);

        Assert.Equal(720, status.Nodes.Single().Figures!.Memory!.Limit >> 20);
    }
}
