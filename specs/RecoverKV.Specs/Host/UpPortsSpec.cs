using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using RecoverKV.Host;
using RecoverKV.Specs.EndToEnd;

namespace RecoverKV.Specs.Host;

/// <summary>No optional port stops <c>up</c>, unless the user chose it.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class UpPortsSpec : IDisposable
{
    // Enables loopback, binds the ports in its first argument, and executes the other arguments.
    private const string TakePorts = """
        import fcntl, os, socket, struct, sys
        SIOCSIFFLAGS, IFF_UP = 0x8914, 1
        fcntl.ioctl(socket.socket(), SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
        for port in sys.argv[1].split():
            taken = socket.socket()
            taken.bind(("127.0.0.1", int(port)))
            os.set_inheritable(taken.detach(), True)
        os.execvp(sys.argv[2], sys.argv[2:])
        """;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [NamespaceFact("--net")]
    public async Task It_starts_with_warnings_if_all_optional_default_ports_are_taken()
    {
        const string ports = "50050 2379 14071 14061";
        await using var up = UpInOwnNetwork(ports);

        Assert.Contains("\"etcd\":[],\"actors\":[],\"http\":[],\"grpc\":null", await up.LineAsync());

        await StartedProgram.SignalAsync("TERM", up.Id);
        var errors = await up.ErrorAsync();
        Assert.All(ports.Split(' '), port => Assert.Matches($"recoverkv: warning: .*:{port} is in use", errors));
        Assert.Equal(ExitCode.Done, await up.ExitCodeAsync());
    }

    [NamespaceFact("--net")]
    public async Task It_fails_if_the_user_chose_the_gRPC_port_that_is_taken()
    {
        await using var up = UpInOwnNetwork("50050", "--grpc-port", "50050");

        Assert.Matches("^recoverkv: localhost:50050 is in use.*--grpc-port", await up.ErrorAsync());
        Assert.Equal(ExitCode.NotDone, await up.ExitCodeAsync());
    }

    [NamespaceFact("--net")]
    public async Task The_default_gRPC_port_yields_to_an_API_that_the_user_put_there()
    {
        await using var up = UpInOwnNetwork("", "--etcd-port", "50050");

        Assert.Matches("\"etcd\":..http://127.0.0.1:50050.*\"grpc\":null", await up.LineAsync());
    }

    [LinuxFact]
    public async Task A_node_comes_back_with_warnings_if_its_ports_were_taken_after_the_check()
    {
        await using var machine = new Machine();
        var up = machine.Start("up --nodes 1 --port 0 --data data --json");
        var ready = JsonElement.Parse((await up.StandardOutput.ReadLineAsync().WaitAsync(Poll.Limit))!);
        await StartedProgram.SignalAsync("STOP", up.Id);
        await StartedProgram.SignalAsync("KILL", ready.GetProperty("nodes")[0].GetProperty("pid").GetInt32());
        using TcpListener etcd = await TakeAsync("etcd"), actors = await TakeAsync("actors"),
            http = await TakeAsync("http");

        await StartedProgram.SignalAsync("CONT", up.Id);

        foreach (var taken in new[] { etcd, actors, http })
            await Poll.UntilAsync(
                () => Task.FromResult(machine.Log),
                log => Regex.IsMatch(log, $"node1: warning: .*{taken.LocalEndpoint} is in use"));
        await machine.RunAsync($"recoverkv put k v --timeout 60 --contact {ready.GetProperty("contact")}");

        async Task<TcpListener> TakeAsync(string api)
        {
            var listener = new TcpListener(IPAddress.Loopback, new Uri(ready.GetProperty(api)[0].GetString()!).Port);
            await Poll.UntilAsync(() => Task.FromResult(Record.Exception(listener.Start)), failure => failure is null);
            return listener;
        }
    }

    private StartedProgram UpInOwnNetwork(string taken, params string[] options) => new(
        _folder.Path, ["up", "--nodes", "1", "--json", .. options],
        "unshare", "--map-root-user", "--net", "python3", "-c", TakePorts, taken);
}
