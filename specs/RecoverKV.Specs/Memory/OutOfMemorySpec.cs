using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Memory;

/// <summary>A node process whose heap of 32 MiB cannot hold one message. The reader of the connection catches the
/// exception.</summary>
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
              frame-size = 64MiB
              limits.value = 31MiB
            }
            """);
        return new StartedProgram(
            _folder.Path, ["node", "--config", "node.conf"], ["DOTNET_GCHeapHardLimit=0x2000000", .. wrapper]);
    }

    /// <summary>Sends the message, requires the exit, and returns a time at which the node still served.</summary>
    private async Task<DateTime> ExhaustAsync(StartedProgram node)
    {
        await using var client = await RecoverKvClient.ConnectAsync(
            $"127.0.0.1:{_port}", new() { ConnectTimeout = Poll.Limit, Deadline = Poll.Limit }, node.Timeout);
        var began = DateTime.UtcNow;
        await client.GetAsync("key", node.Timeout);
        using var exited = new CancellationTokenSource();
        Task put = client.PutAsync("key", new byte[31 << 20], exited.Token);

        Assert.Equal(3, await node.ExitCodeAsync());

        await exited.CancelAsync();
        await put.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return began;
    }
}
