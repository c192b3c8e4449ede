using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace RecoverKV.Host.Commands;

/// <summary>
/// A running program and the processes that it has started. A shell does not pass SIGTERM on to its children, so each
/// process is signalled separately. On Linux they are found by their parents and by an inherited environment variable,
/// which also identifies those whose parent has exited. On other systems, only a kill reaches the children.
/// </summary>
/// <param name="program">The program.</param>
/// <param name="marker">A variable that only this program was given; null if there is none.</param>
internal sealed class ProgramTree(Process program, string? marker = null)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _lock = new();
    private readonly HashSet<(int Id, long Start)> _known = [];
    private readonly HashSet<(int Id, long Start)> _asked = [];
    private bool _isKilled;

    /// <summary>Sends SIGTERM to all processes.</summary>
    public void AskToEnd()
    {
        lock (_lock)
        {
            if (OperatingSystem.IsLinux()) AskOnce(Find());
            else ChildProgram.AskToEnd(program);
        }
    }

    /// <summary>Kills all processes. <see cref="EndedAsync"/> kills those that appear later.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            _isKilled = true;
            if (!OperatingSystem.IsLinux()) program.Kill(entireProcessTree: true);
            foreach (var process in Find()) Signals.Send(process.Id, Signals.Kill);
        }
    }

    /// <summary>Waits until no process is left, after <see cref="AskToEnd"/>.</summary>
    public async Task EndedAsync()
    {
        await program.WaitForExitAsync(CancellationToken.None);
        while (SignalRemaining()) await Task.Delay(PollInterval);
    }

    private bool SignalRemaining()
    {
        lock (_lock)
        {
            var all = Find();
            if (_isKilled) Kill();
            // A new process whose parent still runs may be part of that parent's cleanup, and is left to finish.
            else AskOnce(all.Where(p => !all.Exists(parent => parent.Id == p.Parent)));
            return all.Count > 0;
        }
    }

    private void AskOnce(IEnumerable<Entry> processes)
    {
        foreach (var process in processes)
        {
            if (_asked.Add((process.Id, process.Start))) Signals.Send(process.Id, Signals.Terminate);
        }
    }

    /// <summary>The processes that run now. The start time tells a known process from one that reuses its id.</summary>
    private List<Entry> Find()
    {
        if (!OperatingSystem.IsLinux()) return [];
        var since = Read(Environment.ProcessId)?.Start ?? 0;
        var candidates = Directory.EnumerateDirectories("/proc")
            .Select(d => int.TryParse(Path.GetFileName(d), CultureInfo.InvariantCulture, out var id) ? Read(id) : null)
            .OfType<Entry>().Where(p => p.Start >= since).OrderBy(p => p.Start).ToList();
        var found = candidates.FindAll(p =>
            p.Id == program.Id && !program.HasExited || _known.Contains((p.Id, p.Start)) || HasMarker(p.Id));
        var children = candidates.Except(found).ToLookup(p => p.Parent);
        for (var i = 0; i < found.Count; i++) found.AddRange(children[found[i].Id]);
        _known.UnionWith(found.Select(p => (p.Id, p.Start)));
        return found;
    }

    private bool HasMarker(int id) =>
        marker is not null && ReadFile(id, "environ").Contains($"{marker}=", StringComparison.Ordinal);

    /// <summary>A process; null if it has exited, even if its parent has not collected the exit code.</summary>
    private static Entry? Read(int id)
    {
        // The fields follow the name, which is in parentheses and may contain some. See proc_pid_stat(5).
        var stat = ReadFile(id, "stat");
        var fields = stat[(stat.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return fields.Length < 20 || fields[0] is "Z" or "X"
            ? null
            : new Entry(
                id, int.Parse(fields[1], CultureInfo.InvariantCulture),
                long.Parse(fields[19], CultureInfo.InvariantCulture));
    }

    private static string ReadFile(int id, string name)
    {
        try
        {
            return Encoding.Latin1.GetString(File.ReadAllBytes($"/proc/{id}/{name}"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or belongs to another user.
            return "";
        }
    }

    private sealed record Entry(int Id, int Parent, long Start);
}
