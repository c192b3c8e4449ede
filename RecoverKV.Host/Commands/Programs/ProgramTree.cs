using System.Diagnostics;
using RecoverKV.Host.Commands.Programs;
using Entry = RecoverKV.Host.Commands.Programs.ProcessTable.Entry;

namespace RecoverKV.Host.Commands;

/// <summary>
/// A running program on Unix. A shell does not pass SIGTERM on to its children, so each process is signalled
/// separately. They are found by their parents and by an inherited environment variable, which also identifies those
/// whose parent has exited.
/// </summary>
/// <param name="program">The program.</param>
/// <param name="marker">A variable that only this program was given; null if there is none.</param>
/// <param name="hasProc">Whether to read /proc instead of running ps.</param>
internal sealed class ProgramTree(Process program, string? marker, bool hasProc) : IRunningProgram
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _lock = new();
    private readonly HashSet<(int Id, long Start)> _known = [];
    private readonly HashSet<(int Id, long Start)> _asked = [];
    private bool _isKilled;

    /// <inheritdoc/>
    public Process Process => program;

    /// <inheritdoc/>
    public Stream Input => program.StandardInput.BaseStream;

    /// <inheritdoc/>
    public void Dispose() => program.Dispose();

    /// <summary>Sends SIGTERM to all processes.</summary>
    public void AskToEnd()
    {
        lock (_lock) AskOnce(Find());
    }

    /// <summary>Kills all processes. <see cref="EndedAsync"/> kills those that appear later.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            _isKilled = true;
            foreach (var process in Find()) Signals.Send(process.Id, Signals.Kill);
        }
    }

    /// <inheritdoc/>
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
        var candidates = hasProc ? ProcessTable.FromProc(marker) : ProcessTable.FromPs(marker);
        // Without a list, at least the program itself is stopped.
        if (candidates.Count == 0 && !program.HasExited) return [new Entry(program.Id, Environment.ProcessId, 0)];
        var found = candidates.FindAll(p =>
            p.Id == program.Id && !program.HasExited || _known.Contains((p.Id, p.Start)) || p.IsMarked);
        var children = candidates.Except(found).ToLookup(p => p.Parent);
        for (var i = 0; i < found.Count; i++) found.AddRange(children[found[i].Id]);
        _known.UnionWith(found.Select(p => (p.Id, p.Start)));
        return found;
    }
}
