using System.Diagnostics;
using System.Globalization;

namespace RecoverKV.Chaos.Network;

/// <summary>Puts <c>badlink.c</c> between a node's port and the bridge, until it is disposed.</summary>
internal sealed class BadLink : IAsyncDisposable
{
    private readonly string _hub, _port;
    private readonly Process _process;

    private BadLink(string hub, string port, Process process) => (_hub, _port, _process) = (hub, port, process);

    /// <summary>Compiles the program into a directory.</summary>
    /// <returns>Its path; null where it cannot be compiled or run.</returns>
    public static async Task<string?> CompileAsync(string directory)
    {
        if (!File.Exists("/dev/net/tun") || !Commands.Exists("cc")) return null;
        var program = Path.Combine(directory, "badlink");
        var source = Path.Combine(AppContext.BaseDirectory, "badlink.c");
        return (await Commands.TryAsync("cc", "-O2", "-o", program, source)).Code == 0 ? program : null;
    }

    /// <summary>Delays and loses the frames of a port of the hub's bridge, in each direction.</summary>
    public static async Task<BadLink> InsertAsync(
        string program, string hub, string port, int milliseconds, int percent)
    {
        string[] arguments =
        [
            "netns", "exec", hub, program, $"{port}in", $"{port}out",
            milliseconds.ToString(CultureInfo.InvariantCulture), percent.ToString(CultureInfo.InvariantCulture),
        ];
        var process = Process.Start(
            new ProcessStartInfo("ip", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        if (await process.StandardOutput.ReadLineAsync() is null) throw new ChaosException("badlink did not start");
        var link = new BadLink(hub, port, process);
        await link.IpAsync("add", $"{port}br", "up", "type", "bridge");
        await link.IpAsync("set", $"{port}in", "master", $"{port}br", "up");
        await link.IpAsync("set", $"{port}out", "master", "br0", "up");
        await link.IpAsync("set", port, "master", $"{port}br");
        return link;
    }

    public async ValueTask DisposeAsync()
    {
        await IpAsync("set", _port, "master", "br0");
        _process.StandardInput.Close();
        await _process.WaitForExitAsync();
        _process.Dispose();
        await IpAsync("del", $"{_port}br");
    }

    private async Task IpAsync(params string[] arguments) =>
        await Commands.RunAsync(["ip", "-n", _hub, "link", .. arguments]);
}
