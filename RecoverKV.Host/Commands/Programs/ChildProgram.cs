using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RecoverKV.Host.Commands;

/// <summary>A program that a command runs for its caller: found as a shell finds it, and with the same
/// output.</summary>
internal sealed class ChildProgram
{
    private const int BrokenPipe = 13;
    private const UnixFileMode Executable =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private readonly string _file;
    private readonly IReadOnlyList<string> _arguments;

    /// <summary>Looks for it.</summary>
    /// <param name="words">Its name, and its arguments.</param>
    /// <exception cref="UsageException">There is no such program.</exception>
    public ChildProgram(IReadOnlyList<string> words)
    {
        _file = Find(words[0]) ?? throw new UsageException(
            $"program \"{words[0]}\" was not found or is not executable");
        _arguments = [.. words.Skip(1)];
    }

    /// <summary>Starts it.</summary>
    /// <param name="variables">What its environment has besides; null: it has none of this name.</param>
    /// <param name="takesInput">Whether the caller writes its standard input; else it is that of this process.</param>
    /// <exception cref="UsageException">The system does not run it.</exception>
    public Process Start(IEnumerable<KeyValuePair<string, string?>> variables, bool takesInput)
    {
        var start = new ProcessStartInfo(_file, _arguments) { RedirectStandardInput = takesInput };
        foreach (var (name, value) in variables)
        {
            if (value is null) start.Environment.Remove(name);
            else start.Environment[name] = value;
        }

        PasswordInput.HideFrom(start);
        if (!OperatingSystem.IsWindows()) EndWithPipes();
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new UsageException($"cannot run {_file}: {Marshal.GetPInvokeErrorMessage(e.NativeErrorCode)}");
        }
    }

    // .NET ignores the signal of a pipe that nobody reads any more, and a program would inherit that: it would write
    // for ever where a shell's ends. Signals that have a handler are the system's again in a program; so any harmless
    // one will do.
    private static void EndWithPipes() =>
        _ = Handle(BrokenPipe, NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "abs"));

    /// <summary>Asks a process to end, as SIGTERM does.</summary>
    public static void AskToEnd(Process process)
    {
        if (OperatingSystem.IsWindows()) process.Kill();
        else if (!process.HasExited) Signals.Send(process.Id, Signals.Terminate);
    }

    // .NET would also look beside this program, and in the working folder.
    private static string? Find(string name)
    {
        if (OperatingSystem.IsWindows()) return name;
        if (name.Contains('/', StringComparison.Ordinal)) return IsProgram(name) ? Path.GetFullPath(name) : null;
        return (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':', StringSplitOptions.RemoveEmptyEntries)
            .Select(folder => Path.GetFullPath(Path.Combine(folder, name))).FirstOrDefault(IsProgram);
    }

    private static bool IsProgram(string file) =>
        File.Exists(file) && (OperatingSystem.IsWindows() || (File.GetUnixFileMode(file) & Executable) != 0);

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Handle(int signal, nint handler);
}
