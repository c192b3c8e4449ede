using System.Globalization;

namespace RecoverKV.Specs.Host;

/// <summary>What a node takes from the process that starts it: the home directory, and the meaning of SIGHUP.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class NodeEnvironmentSpec : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("recoverkv-node").FullName;
    private readonly string _port = RunningUp.FreePorts().ToString(CultureInfo.InvariantCulture);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [LinuxTheory]
    [InlineData("node")]
    [InlineData("up")]
    public async Task Data_is_in_the_home_directory_and_a_hangup_stops_gracefully(string command)
    {
        Directory.CreateDirectory(Path.Combine(_directory, "~", "kv"));
        await using var program = await StartAsync(command);
        await StartedProgram.SignalAsync("HUP", program.Id);
        Assert.Equal((0, ""), (await program.ExitCodeAsync(), StartLines.Without(await program.ErrorAsync())));
        Assert.NotEmpty(Directory.GetFileSystemEntries(Path.Combine(_directory, "home", "kv")));
        Assert.Empty(Directory.GetFileSystemEntries(Path.Combine(_directory, "~", "kv")));
    }

    [LinuxTheory]
    [InlineData("node")]
    [InlineData("up")]
    public async Task Data_under_a_directory_named_tilde_stays_in_use_and_nohup_is_respected(string command)
    {
        await using (var first = await StartAsync(command, "./~/kv"))
        {
            await StartedProgram.SignalAsync("TERM", first.Id);
            Assert.Equal(0, await first.ExitCodeAsync());
        }

        await using var program = await StartAsync(command, "~/kv", "setsid", "nohup");
        await StartedProgram.SignalAsync("HUP", -program.Id);
        Assert.Matches(@"\A3\nto take this back .*\n\z", await CountAsync());
        Assert.Matches(@"SigIgn:\s+[0-9a-f]*[13579bdf]\n", await File.ReadAllTextAsync($"/proc/{program.Id}/status"));
        await StartedProgram.SignalAsync("TERM", program.Id);
        Assert.Equal(0, await program.ExitCodeAsync());
        Assert.Contains($"~/kv refers to {_directory}/~/kv", await program.ErrorAsync(), StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(_directory, "home", "kv")));
    }

    private async Task<StartedProgram> StartAsync(string command, string data = "~/kv", params string[] wrapper)
    {
        await File.WriteAllTextAsync(
            Path.Combine(_directory, "node.conf"),
            $"recoverkv {{ node = a, members = [\"a@127.0.0.1:{_port}\"], data = \"{data}\" }}");
        var program = new StartedProgram(
            _directory,
            command == "up"
                ? ["up", "--nodes", "1", "--no-grpc", "--port", _port, "--data", data]
                : ["node", "--config", "node.conf"],
            wrapper);
        await CountAsync();
        return program;
    }

    /// <summary>Waits until the node serves, and increments a counter.</summary>
    private async Task<string> CountAsync()
    {
        using var terminal = new TestTerminal();
        await TestedCli.RunAsync(
            ["incr", "n", "--contact", $"127.0.0.1:{_port}", "--timeout", "40"], terminal.Terminal);
        return terminal.Output + terminal.Error;
    }
}
