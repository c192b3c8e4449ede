namespace RecoverKV.Server;

/// <summary>Quotes an argument of a command that a person will paste.</summary>
internal static class ShellWord
{
    public static bool IsPlain(char c) => char.IsLetterOrDigit(c) || "-_./:".Contains(c);

    /// <summary>For a POSIX shell, to which the brackets of an IPv6 address are a pattern.</summary>
    public static string Posix(string text) => text.Length > 0 && text.All(c => IsPlain(c) || c == ',')
        ? text
        : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>For the shells of this machine.</summary>
    public static string Local(string text) => !OperatingSystem.IsWindows() ? Posix(text)
        : text.Length > 0 && text.All(IsPlain) ? text
        : $"\"{text.TrimEnd('\\')}\"";
}
