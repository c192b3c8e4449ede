using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Host;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Memory;

/// <summary>A node process whose heap probe exhausts the heap, in a task that nobody observes.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class OutOfMemorySpec : IDisposable
{
    private const string Remedy = "out of memory: raise recoverkv.memory-limit";

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next();

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public async Task The_node_exits_and_names_the_remedy()
    {
        await using var node = Start("text");
        var error = node.ErrorAsync();

        await ExhaustAsync(node);

        Assert.StartsWith($"recoverkv: {Remedy}", await error, StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task In_json_format_the_line_is_an_event_with_the_time_of_the_failure()
    {
        await using var node = Start("json");
        var error = node.ErrorAsync();

        var began = await ExhaustAsync(node);

        var fatal = JsonElement.Parse(await error);
        Assert.Equal("NodeFailed", fatal.GetProperty("eventName").GetString());
        Assert.StartsWith(Remedy, fatal.GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.InRange(fatal.GetProperty("time").GetDateTime(), began, DateTime.UtcNow);
    }

    [LinuxFact]
    public async Task It_exits_although_nobody_reads_its_log()
    {
        const string fillPipe = "dd if=/dev/zero of=/dev/fd/3 oflag=nonblock 3>&2 2>/dev/null; exec \"$@\"";
        await using var node = Start("text", "sh", "-c", fillPipe, "sh");

        await ExhaustAsync(node);
    }

    private StartedProgram Start(string format, params string[] wrapper)
    {
        File.WriteAllText(_folder.File("node.conf"), $$"""
            recoverkv {
              node = a
              members = ["a@127.0.0.1:{{_port}}"]
              data = data
              log-level = OFF
              log-format = {{format}}
              memory-limit = 256MiB
            }
            """);
        return new StartedProgram(
            _folder.Path, ["node", "--config", "node.conf"], [$"{HeapProbe.Variable}=probe", .. wrapper]);
    }

    /// <summary>Fills the heap, requires the exit, and returns a time at which the node still served.</summary>
    private async Task<DateTime> ExhaustAsync(StartedProgram node)
    {
        await using var client = await RecoverKvClient.ConnectAsync(
            $"127.0.0.1:{_port}", new() { ConnectTimeout = Poll.Limit, Deadline = Poll.Limit }, node.Timeout);
        var began = DateTime.UtcNow;
        await client.GetAsync("key", node.Timeout);

        await File.WriteAllTextAsync(_folder.File("probe.exhaust"), "", node.Timeout);

        Assert.Equal(3, await node.ExitCodeAsync());
        return began;
    }
}
