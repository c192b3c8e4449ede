using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Commands.Programs;

namespace RecoverKV.Host.Commands;

/// <summary>A program that a command runs for its caller: found as a shell finds it, and with the same
/// output.</summary>
internal sealed class ChildProgram
{
    private const int BrokenPipe = 13;
    private const UnixFileMode Executable =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private readonly ProcessStartInfo _start;

    /// <summary>Looks for it.</summary>
    /// <param name="words">Its name, and its arguments.</param>
    /// <exception cref="UsageException">There is no such program.</exception>
    public ChildProgram(IReadOnlyList<string> words)
    {
        var file = Find(HomePath.Expand(words[0]).Path) ?? throw new UsageException(
            $"program \"{words[0]}\" was not found or is not executable");
        _start = OperatingSystem.IsWindows() ? WindowsCommandLine.Of(file, words.Skip(1)) : new(file, words.Skip(1));
    }

    private ChildProgram(ProcessStartInfo start) => _start = start;

    /// <summary>The system's shell, running a command line.</summary>
    public static ChildProgram OfShell(string line) =>
        OperatingSystem.IsWindows() ? new(WindowsCommandLine.OfShell(line)) : new(["sh", "-c", line]);

    /// <summary>Starts it. The variables stay set for later starts.</summary>
    /// <param name="variables">What its environment has besides; null: it has none of this name.</param>
    /// <param name="takesInput">Whether the caller writes its standard input; else it is that of this process.</param>
    /// <param name="marker">One of the variables that no other program has; null if there is none.</param>
    /// <exception cref="UsageException">The system does not run it.</exception>
    public IRunningProgram Start(
        IEnumerable<KeyValuePair<string, string?>> variables, bool takesInput, string? marker = null)
    {
        _start.RedirectStandardInput = takesInput;
        foreach (var (name, value) in variables)
        {
            if (value is null) _start.Environment.Remove(name);
            else _start.Environment[name] = value;
        }

        PasswordInput.HideFrom(_start);
        try
        {
            if (OperatingSystem.IsWindows()) return new WindowsJob(_start);
            EndWithPipes();
            return new ProgramTree(Process.Start(_start)!, marker, hasProc: OperatingSystem.IsLinux());
        }
        catch (Win32Exception e)
        {
            throw new UsageException(
                $"cannot run {_start.FileName}: {Marshal.GetPInvokeErrorMessage(e.NativeErrorCode)}");
        }
    }

    // .NET ignores the signal of a pipe that nobody reads any more, and a program would inherit that: it would write
    // for ever where a shell's ends. Signals that have a handler are the system's again in a program; so any harmless
    // one will do.
    private static void EndWithPipes() =>
        _ = Handle(BrokenPipe, NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "abs"));

    // .NET would also look beside this program, and in the working folder.
    private static string? Find(string name)
    {
        var path = Environment.GetEnvironmentVariable("PATH") ?? "";
        if (OperatingSystem.IsWindows()) return WindowsCommandLine.Find(name, $"{path};{Environment.SystemDirectory}");
        if (name.Contains('/', StringComparison.Ordinal)) return IsProgram(name) ? Path.GetFullPath(name) : null;
        return path.Split(':', StringSplitOptions.RemoveEmptyEntries)
            .Select(folder => Path.GetFullPath(Path.Combine(folder, name))).FirstOrDefault(IsProgram);
    }

    private static bool IsProgram(string file) =>
        File.Exists(file) && (OperatingSystem.IsWindows() || (File.GetUnixFileMode(file) & Executable) != 0);

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Handle(int signal, nint handler);
}
