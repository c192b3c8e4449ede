using System.Diagnostics;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.ActorApi;

/// <summary>The sample of docs/use/actors.md, as a process of its own.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SampleSpec : MultiNodeSpec
{
    [Fact]
    public async Task The_sample_writes_reads_and_watches()
    {
        var node = (await StartClusterAsync(1, TestNode.WithActorApi, tls: false)).Nodes[0];
        // The sample is built with this project, and in the same configuration.
        var bin = Path.GetRelativePath(
            Path.Combine(Repository.Root, "specs", "RecoverKV.MultiNode.Specs"), AppContext.BaseDirectory);
        var sample = Path.Combine(Repository.Root, "docs", "samples", "ActorClient", bin, "ActorClient.dll");

        using var process = Process.Start(
            new ProcessStartInfo("dotnet", [sample, node.StorePath]) { RedirectStandardOutput = true })!;
        using var timeout = new CancellationTokenSource(TestCluster.Timeout);
        await using var kill = timeout.Token.Register(process.Kill);
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0, output);
        // Akka's log lines start with a bracket.
        var lines = output.ReplaceLineEndings("\n").Split('\n').Where(line => line is [not '[', ..]).ToArray();
        Assert.Matches(@"^put k = v at uid \d+$", lines[0]);
        Assert.Equal(["get k = v", "watch started after revision 2", "watch Put k w", "watch Delete k"], lines[1..]);
    }
}
