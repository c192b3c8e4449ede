using RecoverKV.Differential;

namespace RecoverKV.Specs.Differential;

/// <summary>A short differential run against the etcd port of a node process, through each transport.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class EtcdPortDifferentialSpec
{
    [EtcdTheory]
    [InlineData("grpc", "1")]
    [InlineData("json", "4")]
    public async Task A_node_answers_random_requests_as_etcd_does(string target, string seed)
    {
        using var output = new StringWriter();
        var code = await new CommandLine(output, output)
            .RunAsync(["--target", target, "--seed", seed, "--operations", "2300"]);
        Assert.True(code == 0, output.ToString());
    }
}
