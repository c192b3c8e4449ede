using Akka.Configuration.Hocon;

namespace RecoverKV.Actors.Configuration;

/// <summary>Recognizes a Windows path whose backslashes HOCON has read as escapes, as in "C:\temp\new".</summary>
internal static class WindowsPath
{
    public const string Advice = "write a Windows path as \"C:/data/new\" or \"C:\\\\data\\\\new\"";

    /// <summary>What is wrong with the value of a path setting; null if nothing is.</summary>
    public static string? Problem(HoconValue value)
    {
        // The value as a whole is trimmed, which would hide the escape in "\temp".
        var path = string.Concat(
            value.Values.Select(part => part.GetString()).Where(part => !string.IsNullOrWhiteSpace(part)));
        var lacksRoot = path is [var drive, ':', not ('/' or '\\'), ..] && char.IsAsciiLetter(drive);
        // Other systems allow any character in a name, and a node may have its data there.
        var isMisread = OperatingSystem.IsWindows()
            ? path.Any(char.IsControl) || lacksRoot && !char.IsAscii(path[2]) && !Path.Exists(path)
            : lacksRoot && char.IsControl(path[2]) && !Path.Exists(path.Trim());
        return isMisread ? $"a backslash in the path was read as an escape, such as \\n or \\t; {Advice}" : null;
    }
}
