using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace RecoverKV.Host.Commands.Programs;

/// <summary>Lists the running processes of a Unix system, oldest first and without zombies.</summary>
internal static class ProcessTable
{
    /// <summary>From /proc, which only Linux has: those that are not older than this process.</summary>
    public static List<Entry> FromProc(string? marker)
    {
        var since = Read(Environment.ProcessId)?.Start ?? 0;
        return [.. Directory.EnumerateDirectories("/proc")
            .Select(d => int.TryParse(Path.GetFileName(d), CultureInfo.InvariantCulture, out var id) ? Read(id) : null)
            .OfType<Entry>().Where(p => p.Start >= since).OrderBy(p => p.Start)
            .Select(p => p with { IsMarked = marker is not null && Has(ReadFile(p.Id, "environ"), marker) })];
    }

    /// <summary>From ps, with options that macOS and Linux share. Empty if it cannot be run.</summary>
    public static List<Entry> FromPs(string? marker)
    {
        var start = new ProcessStartInfo("/bin/ps", "axeww -o pid= -o ppid= -o stat= -o lstart= -o command=")
        {
            RedirectStandardOutput = true,
        };
        start.Environment.Clear();
        start.Environment["TZ"] = "UTC";
        try
        {
            using var ps = Process.Start(start)!;
            using var output = ps.StandardOutput;
            return [.. output.ReadToEnd().Split('\n').Select(line => Parse(line, marker)).OfType<Entry>()
                .OrderBy(p => p.Start)];
        }
        catch (Win32Exception)
        {
            return [];
        }
    }

    // For example: "  412     1 Ss   Sat Jan  2 06:09:15 2027     sleep 60 HOME=/Users/me"
    private static Entry? Parse(string line, string? marker) =>
        line.Split(' ', 9, StringSplitOptions.RemoveEmptyEntries) is [_, _, [not 'Z', ..], _, _, _, _, _, _] fields
        && int.TryParse(fields[0], CultureInfo.InvariantCulture, out var id)
        && int.TryParse(fields[1], CultureInfo.InvariantCulture, out var parent)
        && DateTime.TryParseExact(
            string.Join(' ', fields[4..8]), "MMM d HH:mm:ss yyyy", CultureInfo.InvariantCulture, default, out var start)
            ? new Entry(id, parent, start.Ticks, marker is not null && Has(fields[8], marker))
            : null;

    private static bool Has(string environment, string variable) =>
        environment.Contains($"{variable}=", StringComparison.Ordinal);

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

    /// <summary>A process. It is marked if its environment has the variable that was asked for.</summary>
    internal sealed record Entry(int Id, int Parent, long Start, bool IsMarked = false);
}
