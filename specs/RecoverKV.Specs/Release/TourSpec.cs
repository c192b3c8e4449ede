using System.Diagnostics;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Release;

/// <summary>Runs the README's tour in bash, on a copy of the source and a cluster with free ports.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class TourSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public async Task The_commands_of_the_tour_do_what_the_README_says()
    {
        foreach (var file in Directory.EnumerateFiles(Repository.Root, "*.cs", SearchOption.AllDirectories))
        {
            var copy = _folder.File(Path.GetRelativePath(Repository.Root, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        await using var up = await RunningUp.StartAsync(_folder.File("data"), _ => ["--fresh"]);
        var before = await up.PidsAsync();

        var (code, output) = await RunAsync(up.Contact);

        Assert.True(code == 0, output);
        await using var client = await RecoverKV.Client.RecoverKvClient.ConnectAsync(up.Contact.Split(','));
        Assert.NotEqual(before, (await client.GetStatusAsync()).Nodes.Select(node => node.ProcessId));
        Assert.True(File.ReadLines(_folder.File("after.tsv")).Count() > 1000, "the tour loads real input");
    }

    private async Task<(int Code, string Output)> RunAsync(string contact)
    {
        var script = $$"""recoverkv() { {{TestedProgram.InShell}} "$@"; }; . "$0" 2>&1""";
        var tour = Path.Combine(Repository.Root, "specs", "tour", "run.sh");
        using var shell = Process.Start(new ProcessStartInfo("bash", ["-c", script, tour])
        {
            WorkingDirectory = _folder.Path,
            RedirectStandardOutput = true,
            Environment = { ["RECOVERKV_CONTACT"] = contact },
        })!;
        try
        {
            var output = await shell.StandardOutput.ReadToEndAsync().WaitAsync(TimeSpan.FromMinutes(10));
            await shell.WaitForExitAsync();
            return (shell.ExitCode, output);
        }
        finally
        {
            shell.Kill(entireProcessTree: true);
        }
    }
}
