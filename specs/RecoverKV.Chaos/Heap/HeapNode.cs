using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace RecoverKV.Chaos.Heap;

/// <summary>A node's response to the heap probe: <c>live=BYTES account=BYTES limit=BYTES part=BYTES ...</c></summary>
/// <param name="Place">The node and the phase.</param>
/// <param name="Line">The response.</param>
internal sealed record HeapReading(string Place, string Line)
{
    public long Live => Field("live");

    public long Account => Field("account");

    /// <summary>What is wrong with it, if the live heap may exceed the account by so much; or null.</summary>
    public string? ViolationBeyond(long bytes) =>
        Live > Account + bytes ? $"the live heap exceeds the account: {this}"
        : Account > Field("limit") ? $"the account exceeds the heap limit: {this}"
        : null;

    public override string ToString() => $"{Place}: {Line}";

    private long Field(string name) => long.Parse(
        Line.Split(' ').Select(field => field.Split('=')).First(pair => pair[0] == name)[1],
        CultureInfo.InvariantCulture);
}

/// <summary>A node process with a memory limit, through its kills and restarts.</summary>
internal sealed partial class HeapNode : IAsyncDisposable
{
    private readonly string _files;
    private readonly MemoryCgroup? _cgroup;
    private readonly Action<string> _fail;
    private (Process Process, Task Watching)? _running;
    private volatile bool _isKilled;

    /// <param name="index">Its place among <paramref name="members"/>.</param>
    /// <param name="members">The addresses of all nodes.</param>
    /// <param name="folder">The directory of the run.</param>
    /// <param name="settings">Its memory limit, and any other settings.</param>
    /// <param name="cgroupMiB">The limit of its cgroup; null for none.</param>
    /// <param name="fail">Called if it exits by itself, or logs a lack of memory.</param>
    public HeapNode(int index, string[] members, string folder, string settings, int? cgroupMiB, Action<string> fail)
    {
        (Name, _fail) = ($"n{index}", fail);
        _files = Path.Combine(folder, Name);
        File.WriteAllText($"{_files}.conf", $$"""
            recoverkv {
              node = {{Name}}
              members = [{{string.Join(", ", members.Select((address, i) => $"\"n{i}@{address}\""))}}]
              data = "{{_files.Replace('\\', '/')}}"
              durability = os
              log-level = INFO
              {{settings}}
            }
            """);
        if (cgroupMiB is { } limit) _cgroup = new MemoryCgroup($"{Path.GetFileName(folder)}-{Name}", (long)limit << 20);
    }

    public string Name { get; }

    public bool IsRunning => _running is not null;

    private string Probe => $"{_files}.probe";

    /// <summary>Starts it, unless it runs.</summary>
    public void Start()
    {
        if (IsRunning) return;
        var node = Commands.Program("recoverkv", "node", "--config", $"{_files}.conf", "--stop-with-stdin");
        var start = Commands.Of([.. _cgroup?.Wrapper ?? [], .. node]);
        start.Environment["RECOVERKV_HEAP_PROBE"] = Probe;
        _isKilled = false;
        var process = Process.Start(start)!;
        _running = (process, WatchAsync(process));
    }

    public async Task KillAsync()
    {
        if (_running is not var (process, watching)) return;
        (_isKilled, _running) = (true, null);
        process.Kill();
        await watching;
        process.Dispose();
    }

    /// <summary>Makes it collect its garbage, and compare its heap with its account.</summary>
    public async Task<HeapReading> ProbeAsync(string phase, CancellationToken cancellation)
    {
        await File.WriteAllTextAsync(Probe, "", cancellation);
        await Patience.UntilAsync(
            $"{Name} responds to the heap probe (0.6.0 needs --no-probe)", () => Task.FromResult(!File.Exists(Probe)),
            cancellation);
        return new HeapReading($"{Name}, {phase}", (await File.ReadAllLinesAsync($"{Probe}.log", cancellation))[^1]);
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _cgroup?.Dispose();
    }

    [GeneratedRegex("OutOfMemory|out of memory|Insufficient memory|ReplicaLacksMemory", RegexOptions.IgnoreCase)]
    private static partial Regex LackOfMemory { get; }

    private async Task WatchAsync(Process process)
    {
        await using var log = new StreamWriter($"{_files}.log", append: true) { AutoFlush = true };
        var last = "";
        while (await process.StandardError.ReadLineAsync() is { } line)
        {
            await log.WriteLineAsync(line);
            last = line[..Math.Min(line.Length, 300)];
            if (LackOfMemory.IsMatch(line)) _fail($"{Name} lacks memory: {last}");
        }

        await process.WaitForExitAsync();
        if (!_isKilled) _fail($"{Name} has exited with {process.ExitCode}: {last}");
    }
}
