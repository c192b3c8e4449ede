using System.Diagnostics;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs;

/// <summary>The sample of docs/use/embedding.md, as a process of its own.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class EmbeddedSampleSpec
{
    [Fact]
    public async Task The_sample_embeds_a_node_and_kills_the_sequencer_of_a_test_cluster()
    {
        using var folder = new TemporaryFolder();
        // The sample is built with this project, and in the same configuration.
        var bin = Path.GetRelativePath(
            Path.Combine(Repository.Root, "specs", "RecoverKV.MultiNode.Specs"), AppContext.BaseDirectory);
        var sample = Path.Combine(Repository.Root, "docs", "samples", "Embedded", bin, "Embedded.dll");

        using var process = Process.Start(
            new ProcessStartInfo("dotnet", [sample, folder.File("data"), $"{Ports.Next(2)}"])
            {
                RedirectStandardOutput = true,
            })!;
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var kill = timeout.Token.Register(process.Kill);
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0, output);
        Assert.Matches(
            @"^run 1\netcd's API is healthy: True\n(node\d) took over from (?!\1)node\d\ngreeting = hello\n"
            + @"3 nodes are running\n$",
            output.ReplaceLineEndings("\n"));
    }
}
