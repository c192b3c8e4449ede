using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Logs;

/// <summary>The log of a real node process.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class StandardErrorSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next();

    public void Dispose() => _folder.Dispose();

    [LinuxTheory]
    // Fills the pipe, which nobody reads, before the node starts.
    [InlineData("dd if=/dev/zero of=/dev/fd/3 oflag=nonblock 3>&2 2>/dev/null; exec \"$@\"")]
    [InlineData("exec \"$@\" 2>/dev/full")]
    public async Task A_node_whose_log_is_blocked_or_full_serves_and_stops_gracefully(string script)
    {
        await using var node = Start("log-level = DEBUG", "sh", "-c", script, "sh");
        await PutAndStopAsync(node);
    }

    [LinuxFact]
    public async Task In_json_format_every_line_is_an_event()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        await using var node = Start($$"""
            log-level = DEBUG
            log-format = json
            limits.value = 2080000B
            actors { enabled = on, port = {{((IPEndPoint)taken.LocalEndpoint).Port}}, port-in-use = warn }
            """);
        var error = node.ErrorAsync();
        await PutAndStopAsync(node);
        var events = Events(await error);
        Assert.All(events, e => Assert.Equal("a", e.GetProperty("node").GetString()));
        Assert.Superset(
            new HashSet<string?> { "SettingWarning", "EndpointUnavailable", "Akka", "ReplicaStarted" },
            events.Select(e => e.GetProperty("eventName").GetString()).ToHashSet());
    }

    [LinuxTheory]
    [InlineData("text")]
    [InlineData("json")]
    public async Task The_fatal_error_is_written_in_the_chosen_format_even_if_the_log_is_off(string format)
    {
        using var taken = new TcpListener(IPAddress.Loopback, _port);
        taken.Start();
        await using var node = Start($"log-level = OFF, log-format = {format}");
        var error = await node.ErrorAsync();
        Assert.Equal(3, await node.ExitCodeAsync());
        if (format == "text")
        {
            Assert.Matches("^recoverkv: a cannot listen on [^\n]*\n$", error);
            return;
        }

        var fatal = Assert.Single(Events(error));
        Assert.Equal(1000, fatal.GetProperty("eventId").GetInt32());
        Assert.StartsWith("a cannot listen on", fatal.GetProperty("message").GetString(), StringComparison.Ordinal);
    }

    [LinuxTheory]
    [InlineData(45, "text")]
    [InlineData(90, "text")]
    [InlineData(110, "text")]
    [InlineData(110, "json")]
    public async Task The_fatal_error_is_written_when_file_descriptors_run_out(int limit, string format)
    {
        await using var node = Start($"log-format = {format}", "sh", "-c", $"ulimit -n {limit}; exec \"$@\"", "sh");
        Assert.Contains("ulimit -n", await node.ErrorAsync(), StringComparison.Ordinal);
        Assert.Equal(3, await node.ExitCodeAsync());
    }

    [LinuxFact]
    public async Task A_low_soft_limit_is_raised_to_the_hard_one()
    {
        await using var node = Start("", "sh", "-c", "ulimit -n 1000; ulimit -Sn 100; exec \"$@\"", "sh");

        await Poll.UntilAsync(() => File.ReadLines($"/proc/{node.Id}/limits").Any(
            line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, "open", _, "1000", "1000", _]));
        await PutAndStopAsync(node);
    }

    // It has each of its assemblies open, so they run out at another point with each limit.
    [LinuxTheory]
    [InlineData(45)]
    [InlineData(90)]
    [InlineData(130)]
    public async Task The_managed_program_writes_it_too(int limit)
    {
        await using var node = Start(
            "", "sh", "-c", $"ulimit -n {limit}; exec {TestedProgram.ManagedInShell} node --config node.conf", "sh");
        Assert.Contains("ulimit -n", await node.ErrorAsync(), StringComparison.Ordinal);
        Assert.Equal(3, await node.ExitCodeAsync());
    }

    private static JsonElement[] Events(string log) =>
        [.. log.TrimEnd('\n').Split('\n').Select(line => JsonElement.Parse(line))];

    private StartedProgram Start(string settings, params string[] wrapper)
    {
        File.WriteAllText(Path.Combine(_folder.Path, "node.conf"), $$"""
            recoverkv {
              node = a
              members = ["a@127.0.0.1:{{_port}}"]
              data = data
              {{settings}}
            }
            """);
        return new StartedProgram(_folder.Path, ["node", "--config", "node.conf"], wrapper);
    }

    private async Task PutAndStopAsync(StartedProgram node)
    {
        await using (var client = await RunningNodes.ConnectAsync([_port])) await client.PutAsync("key", "value");
        await StartedProgram.SignalAsync("TERM", node.Id);
        Assert.Equal(0, await node.ExitCodeAsync());
    }
}
