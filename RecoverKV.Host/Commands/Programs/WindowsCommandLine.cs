using System.Diagnostics;
using System.Text;

namespace RecoverKV.Host.Commands.Programs;

/// <summary>
/// Finds programs and quotes their arguments for Windows. There a program gets a single line, which it splits itself,
/// and cmd, which runs batch files, has other rules than the C runtime.
/// </summary>
internal static class WindowsCommandLine
{
    // cmd expands %NAME% even between quotes, and has no escape for it. But it does not expand a result again.
    private const string Percent = "RECOVERKV_PERCENT";

    private static readonly string[] BatchExtensions = [".bat", ".cmd"];
    private static readonly string[] Extensions = [".com", ".exe", .. BatchExtensions];

    private static string Shell => Path.Combine(Environment.SystemDirectory, "cmd.exe");

    /// <summary>Finds a program as cmd does: in the working directory, then on the path. Null if there is none.
    /// </summary>
    public static string? Find(string name, string path)
    {
        if (string.IsNullOrWhiteSpace(name)) return null;
        string[] directories = Path.GetFileName(name) == name ? ["", .. path.Split(';')] : [""];
        // A file without an extension is a script for Unix, such as npm beside npm.cmd.
        string[] extensions = Path.HasExtension(name) ? ["", .. Extensions] : Extensions;
        return directories
            .SelectMany(_ => extensions, (directory, end) => Path.Combine(directory.Trim('"'), name + end))
            .Where(File.Exists).Select(Path.GetFullPath).FirstOrDefault();
    }

    /// <summary>Has cmd run a line unchanged: with /s, it removes only the outermost quotes.</summary>
    public static ProcessStartInfo OfShell(string line) => new(Shell, $"/d /v:off /s /c \"{line}\"");

    /// <summary>Runs a program or a batch file with arguments that stay text.</summary>
    /// <exception cref="UsageException">A batch file cannot get one of them.</exception>
    public static ProcessStartInfo Of(string file, IEnumerable<string> arguments)
    {
        if (!BatchExtensions.Contains(Path.GetExtension(file), StringComparer.OrdinalIgnoreCase))
            return new ProcessStartInfo(file, string.Join(' ', arguments.Select(ForProgram)));
        var line = string.Join(' ', arguments.Select(ForBatchFile).Prepend($"\"{file}\""));
        if (line.AsSpan().ContainsAny('\r', '\n'))
            throw new UsageException($"cannot run {file}: an argument of a batch file cannot contain a line break");
        var start = OfShell(line.Replace("%", $"%{Percent}%", StringComparison.Ordinal));
        start.Environment[Percent] = "%";
        return start;
    }

    private static string ForProgram(string argument) =>
        argument.Length > 0 && !argument.Any(c => char.IsWhiteSpace(c) || c == '"') ? argument : Quote(argument, '\\');

    // For cmd, \" would end the quoted part, and expose a following & or >.
    private static string ForBatchFile(string argument) =>
        argument.Length > 0 && argument.All(c => char.IsLetterOrDigit(c) || @"-_.:/\+".Contains(c))
            ? argument
            : Quote(argument, '"');

    // Backslashes are special only before a quote, where they are doubled.
    private static string Quote(string argument, char escape)
    {
        var (text, backslashes) = (new StringBuilder("\""), 0);
        foreach (var c in argument)
        {
            if (c == '"') text.Append('\\', backslashes).Append(escape);
            text.Append(c);
            backslashes = c == '\\' ? backslashes + 1 : 0;
        }

        return text.Append('\\', backslashes).Append('"').ToString();
    }
}
