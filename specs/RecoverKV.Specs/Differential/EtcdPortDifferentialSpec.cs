using RecoverKV.Differential;

namespace RecoverKV.Specs.Differential;

/// <summary>A short differential run against the etcd port of a follower through gRPC, and against that of a single
/// node through JSON.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class EtcdPortDifferentialSpec
{
    [EtcdTheory]
    [InlineData("follower", "1")]
    [InlineData("json", "4")]
    public async Task A_node_answers_random_requests_as_etcd_does(string target, string seed)
    {
        using var output = new StringWriter();
        var code = await new CommandLine(output, output)
            .RunAsync(["--target", target, "--seed", seed, "--operations", "2300"]);
        Assert.True(code == 0, output.ToString());
    }
}
