using System.CommandLine;
using System.CommandLine.Parsing;

namespace RecoverKV.Host.Commands;

/// <summary>
/// A dash means standard input or output, and never a file of that name. An option that can take a stream has the
/// placeholder <c>FILE|-</c>, and every <c>FILE</c> argument can. All other paths refuse a dash here.
/// </summary>
internal static class DashArguments
{
    /// <summary>The placeholder of an option that takes a file or a stream.</summary>
    public const string FileOrStream = "FILE|-";

    /// <exception cref="UsageException">A dash was given for a path that cannot be a stream.</exception>
    public static void Check(ParseResult parsed)
    {
        foreach (var given in parsed.CommandResult.Children.Where(c => c.Tokens.Any(token => token.Value == "-")))
        {
            var (name, kind) = given switch
            {
                OptionResult { Option: { HelpName: "FILE" } option } => (option.Name, "file"),
                OptionResult { Option: { HelpName: "DIR" } option } => (option.Name, "directory"),
                ArgumentResult { Argument: { Name: "DIR" or "OUT" } argument } => (argument.Name, "directory"),
                _ => (null, null),
            };
            if (name is not null)
                throw new UsageException(
                    $"{name} needs a {kind}, but - means a stream; write ./- for a {kind} of that name");
        }
    }
}
