using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace RecoverKV.Host.Commands;

/// <summary>
/// Kills a program and its children if this process dies first, even by SIGKILL. The watchdog is a shell that reads a
/// pipe from this process, which the kernel closes when this process ends. It runs beside the program and not as its
/// parent, so the program keeps its terminal, input and exit code. On Windows, the job object does this.
/// </summary>
internal sealed class ProgramWatchdog : IAsyncDisposable
{
    // The input is the marker variable, then the program's id, then an empty line once that id may be reused.
    // Processes are found as in ProgramTree. All are stopped before any is killed, so that none can start another one
    // or lose its parent during the search.
    private const string Script = """
        exec > /dev/null 2>&1
        trap '' HUP INT QUIT TERM USR1 USR2 ALRM TSTP
        read -r marker || exit
        while read -r line; do program=$line; done
        stop() { case "|$all|" in *"|$1|"*) ;; *) kill -STOP "$1" && all="$all|$1" ;; esac; }
        from_proc() { grep -lF "$marker=" /proc/[0-9]*/environ; grep -lE "^PPid:.($all)\$" /proc/[0-9]*/status; }
        from_ps() {
          ps axeww -o pid= -o ppid= -o command= | grep -aE "^ *[0-9]+ +($all) |${marker}[=]" |
            while read -r id rest; do echo "$id"; done
        }
        all=none
        [ -z "$program" ] || stop "$program"
        until [ "$all" = "$before" ]; do
          before=$all
          for file in $("$1"); do
            file=${file#/proc/}
            stop "${file%/*}"
          done
        done
        IFS='|'
        kill -KILL ${all#none|}
        """;

    private const string Shell = "/bin/sh", NewSession = "/usr/bin/setsid";

    private readonly Process _shell;

    private ProgramWatchdog(Process shell) => _shell = shell;

    /// <summary>Starts a watchdog. Call it before the program starts, so that the program is never unwatched.</summary>
    /// <param name="marker">A variable that only the program will be given.</param>
    /// <param name="hasProc">Whether to read /proc instead of running ps.</param>
    /// <param name="warn">Receives the reason if the watchdog cannot be started.</param>
    /// <returns>The watchdog; null if there is none.</returns>
    public static ProgramWatchdog? Start(string marker, bool hasProc, Action<string> warn)
    {
        if (OperatingSystem.IsWindows()) return null;
        // In a session of its own, it also survives a SIGKILL to the process group of this process.
        string[] command =
            [NewSession, Shell, "-c", Script.ReplaceLineEndings("\n"), Shell, hasProc ? "from_proc" : "from_ps"];
        if (!File.Exists(NewSession) || !File.Exists(Shell)) command = command[1..];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        start.Environment["PATH"] = $"/usr/bin:/bin:{Environment.GetEnvironmentVariable("PATH")}".TrimEnd(':');
        try
        {
            var watchdog = new ProgramWatchdog(Process.Start(start)!);
            watchdog.Send(marker);
            return watchdog;
        }
        catch (Win32Exception e)
        {
            warn($"the program will keep running if this process is killed: {e.Message}");
            return null;
        }
    }

    /// <summary>Watches the program, and returns when it has exited.</summary>
    public async Task WatchAsync(Process program)
    {
        Send(program.Id.ToString(CultureInfo.InvariantCulture));
        await program.WaitForExitAsync(CancellationToken.None);
        Send("");
    }

    /// <summary>Ends the watchdog without killing anything else.</summary>
    public void Dismiss() => _shell.Kill();

    /// <summary>Kills the program and its children, unless the watchdog was dismissed.</summary>
    public async ValueTask DisposeAsync()
    {
        await _shell.StandardInput.BaseStream.DisposeAsync();
        await _shell.WaitForExitAsync(CancellationToken.None);
        _shell.Dispose();
    }

    private void Send(string line)
    {
        try
        {
            _shell.StandardInput.Write($"{line}\n");
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The watchdog has ended. The program is still stopped in every case that this process can handle.
        }
    }
}
