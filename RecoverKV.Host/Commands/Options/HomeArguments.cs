using System.CommandLine;
using System.CommandLine.Parsing;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;

namespace RecoverKV.Host.Commands.Options;

/// <summary>
/// Expands <c>~</c> in paths before a command sees them, which cmd and Windows PowerShell do not do. The placeholder of
/// an argument or option tells whether it is a path, so keys and values stay as they are.
/// </summary>
internal static class HomeArguments
{
    private static readonly string[] Variables =
    [
        "RECOVERKV_CACERT", "RECOVERKV_CERT", "RECOVERKV_KEY", UserArguments.FileVariable, ArchiveOptions.KeyVariable,
        ErrorReports.DirectoryVariable, "AWS_WEB_IDENTITY_TOKEN_FILE",
    ];

    /// <summary>Expands the paths in the environment of this process.</summary>
    public static void ExpandVariables()
    {
        foreach (var name in Variables)
        {
            if (Environment.GetEnvironmentVariable(name) is ['~', ..] path)
                Environment.SetEnvironmentVariable(name, Expand(path));
        }
    }

    /// <summary>The parsed arguments with their paths expanded; null if no path starts with <c>~</c>.</summary>
    public static string[]? Expand(ParseResult parsed, IReadOnlyList<string> args)
    {
        var paths = parsed.CommandResult.Children.Where(IsPath).SelectMany(given => given.Tokens)
            .Where(token => token.Value is ['~', ..]).ToList();
        if (paths.Count == 0) return null;
        var (expanded, at, before) = (args.ToArray(), -1, "");
        foreach (var token in parsed.Tokens)
        {
            if (token.Value is ['~', ..] value)
            {
                // An option and its value are two tokens, even if they are one argument.
                string[] forms = [value, $"{before}={value}", $"{before}:{value}"];
                at = Array.FindIndex(expanded, at + 1, argument => forms.Contains(argument));
                if (at < 0) throw new UsageException($"give {before} and {value} as separate arguments");
                if (paths.Exists(path => ReferenceEquals(path, token)))
                    expanded[at] = expanded[at][..^value.Length] + Expand(value);
            }

            before = token.Value;
        }

        return expanded;
    }

    private static bool IsPath(SymbolResult given) =>
        ((given as OptionResult)?.Option.HelpName ?? (given as ArgumentResult)?.Argument.Name)
            is "FILE" or "FILE..." or DashArguments.FileOrStream or "DIR" or "OUT" or "PATH" or "SOURCE" or "URL";

    // A path with data under a directory named ~ stays as it is, so that a node can still warn of it.
    private static string Expand(string path) => HomePath.Expand(path) is (var expanded, null) ? expanded : path;
}
