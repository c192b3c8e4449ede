using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Release;

/// <summary>
/// Runs the commands of the README's tour in one shell. A command must exit with 0 unless its comment says
/// <c>exit code N</c>, and must print the text that its comment quotes. The cluster is started here, on free ports.
/// </summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed partial class TourSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public async Task The_commands_of_the_tour_do_what_the_README_says()
    {
        var readme = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "README.md"));
        var tour = readme.Split("\n## ").Single(section => section.StartsWith("A tour", StringComparison.Ordinal));
        var lines = ShellBlock().Matches(tour)
            .SelectMany(block => block.Groups[1].Value.Split('\n', StringSplitOptions.RemoveEmptyEntries)).ToList();
        Assert.Equal("recoverkv up --fresh", lines[0]);
        await using var up = await RunningUp.StartAsync(_folder.File("data"), _ => ["--fresh"]);
        var before = await up.PidsAsync();

        var (code, output) = await RunAsync(Script(lines.Skip(1)), up.Contact);

        Assert.True(code == 0, output);
        await using var client = await RecoverKV.Client.RecoverKvClient.ConnectAsync(up.Contact.Split(','));
        Assert.NotEqual(before, (await client.GetStatusAsync()).Nodes.Select(node => node.ProcessId));
        Assert.True(File.ReadLines(_folder.File("after.tsv")).Count() > 1000, "the tour loads a real listing");
    }

    private static string Script(IEnumerable<string> lines)
    {
        var script = new StringBuilder(
            $$"""
            recoverkv() { {{TestedProgram.InShell}} "$@"; }
            expect() {
              local code=$?
              cat output
              [ $code = "$1" ] || { echo "expected exit code $1, got $code"; exit 1; }
              [ -z "$2" ] || grep -qF -- "$2" output || { echo "expected the output: $2"; exit 1; }
            }

            """);
        foreach (var line in lines)
        {
            var comment = line.Split(" # ") is [_, var text] ? text : "";
            var code = Regex.Match(comment, @"exit code (\d)").Groups[1].Value.PadLeft(1, '0');
            var printed = Regex.Match(comment, "\"(.*)\"").Groups[1].Value;
            script.Append($"echo {Quote("$ " + line)}\n{{ {line}\n}} > output\nexpect {code} {Quote(printed)}\n");
        }

        return script.ToString();
    }

    private static string Quote(string text) => $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private async Task<(int Code, string Output)> RunAsync(string script, string contact)
    {
        using var shell = Process.Start(new ProcessStartInfo("bash", ["-c", "exec 2>&1\n" + script])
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

    [GeneratedRegex("```sh\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex ShellBlock();
}
