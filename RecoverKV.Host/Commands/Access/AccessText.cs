using System.CommandLine;
using System.Text.Json;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>What the commands for users and roles share.</summary>
internal static class AccessText
{
    /// <summary>The name of a user.</summary>
    public static Argument<string> User() => Arguments.Text("USER", "The name of the user.");

    /// <summary>The name of a role.</summary>
    public static Argument<string> Role() => Arguments.Text("ROLE", "The name of the role.");

    /// <summary>Prints a result as one line or as an object, and returns the exit code of success.</summary>
    public static int Print(Terminal terminal, ParseResult parsed, string text, Action<Utf8JsonWriter> fields)
    {
        JsonOutput.Print(terminal, parsed, Printable.Line(text), fields);
        return ExitCode.Done;
    }

    /// <summary>Prints one line or object per name.</summary>
    public static int PrintNames(Terminal terminal, ParseResult parsed, string field, IEnumerable<string> names)
    {
        foreach (var name in names) Print(terminal, parsed, name, json => json.WriteString(field, name));
        return ExitCode.Done;
    }
}
