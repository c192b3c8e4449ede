using System.Diagnostics;

namespace RecoverKV.Testing;

/// <summary>The <c>recoverkv</c> that the harnesses start: the native program if <see cref="Variable"/> names it, and
/// otherwise the managed one that was built with them.</summary>
public static class TestedProgram
{
    /// <summary>The environment variable with the absolute path of the native program.</summary>
    public const string Variable = "RECOVERKV_SPEC_NATIVE";

    /// <summary>Its value, or null.</summary>
    public static string? Native { get; } = Environment.GetEnvironmentVariable(Variable) is [_, ..] path ? path : null;

    /// <summary>The command that starts the managed program.</summary>
    public static string[] Managed => ["dotnet", Path.Combine(AppContext.BaseDirectory, "recoverkv.dll")];

    /// <summary>The command that starts the tested program.</summary>
    public static string[] Command => Native is null ? Managed : [Native];

    /// <summary>The same for a shell.</summary>
    public static string InShell => Quote(Command);

    /// <summary>The managed program for a shell.</summary>
    public static string ManagedInShell => Quote(Managed);

    /// <summary>A start with all streams redirected.</summary>
    public static ProcessStartInfo Start(IEnumerable<string> args) => new(Command[0], [.. Command[1..], .. args])
    {
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
    };

    private static string Quote(string[] command) =>
        string.Join(' ', command.Select(word => $"'{word.Replace("'", @"'\''")}'"));
}
