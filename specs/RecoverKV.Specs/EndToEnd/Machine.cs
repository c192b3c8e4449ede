using System.Collections.Concurrent;
using System.Diagnostics;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.EndToEnd;

/// <summary>A working directory in which servers and commands run as processes. It adds no setting.</summary>
internal sealed class Machine : IAsyncDisposable
{
    // The timeouts are those of the clients. Most of etcdctl's commands ignore the variable for it.
    private static readonly string Prelude = $$"""
        exec 2>&1
        recoverkv() { {{TestedProgram.InShell}} "$@"; }
        etcdctl() { command etcdctl --dial-timeout 30s --command-timeout 30s "$@"; }
        """;

    private readonly List<Process> _servers = [];
    private readonly ConcurrentQueue<string?> _log = [];

    public TemporaryFolder Folder { get; } = new();

    /// <summary>The variables of the scripts.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>What all servers have written to standard error.</summary>
    public string Log => string.Join('\n', _log);

    /// <summary>Starts <c>recoverkv</c> with arguments that are separated by spaces.</summary>
    public Process Start(string arguments, string? preload = null)
    {
        var start = TestedProgram.Start(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        start.WorkingDirectory = Folder.Path;
        if (preload is not null) start.Environment["LD_PRELOAD"] = preload;
        var server = Process.Start(start)!;
        _servers.Add(server);
        server.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data);
        server.BeginErrorReadLine();
        return server;
    }

    /// <summary>Runs a bash script, in which every command must succeed. Returns its output and errors.</summary>
    public async Task<string> RunAsync(string script)
    {
        var start = new ProcessStartInfo("timeout", ["80", "bash", "-eo", "pipefail", "-c", $"{Prelude}\n{script}"])
        {
            WorkingDirectory = Folder.Path,
        };
        foreach (var (name, value) in Variables) start.Environment[name] = value;
        var (code, output) = await Programs.RunAsync(start);
        Assert.True(code == 0, $"{script}\nexited with {code}:\n{output}\nThe servers logged:\n{Log}");
        return output;
    }

    public async ValueTask DisposeAsync()
    {
        _servers.ForEach(server => server.Kill(entireProcessTree: true));
        await Task.WhenAll(_servers.Select(server => server.WaitForExitAsync()));
        _servers.ForEach(server => server.Dispose());
        Folder.Dispose();
    }
}
