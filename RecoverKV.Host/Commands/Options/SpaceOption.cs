using System.CommandLine;
using System.CommandLine.Parsing;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary><c>--space NAME</c></summary>
internal static class SpaceOption
{
    public const string Name = "--space", Variable = "RECOVERKV_SPACE";

    /// <summary>Gives a command the option, unless it has it.</summary>
    public static void AddTo(Command command)
    {
        if (command.Options.Any(option => option.Name == Name)) return;
        command.Add(new Option<string>(Name)
        {
            Description = $"The key space. Default: ${Variable}, or else the default space.",
            HelpName = "NAME",
        });
    }

    /// <summary>The space that the option or the environment names; null if neither does, or if the command has no such
    /// option. An empty name is refused, because it usually is a variable that is not set.</summary>
    /// <exception cref="UsageException">The name is invalid.</exception>
    public static string? Read(ParseResult parsed)
    {
        if (parsed.CommandResult.Command.Options.All(option => option.Name != Name)) return null;
        var given = parsed.CommandResult.Children.OfType<OptionResult>().FirstOrDefault(o => o.Option.Name == Name);
        var name = given?.GetValueOrDefault<string>() ?? Environment.GetEnvironmentVariable(Variable);
        return name is not null && SpaceName.Check(name) is { } problem
            ? throw new UsageException($"{(given is null ? $"the environment variable {Variable}" : Name)}: {problem}")
            : name;
    }

    /// <summary>For a call that can use only the default space.</summary>
    /// <exception cref="UsageException">The option or the environment names another.</exception>
    public static void Refuse(ParseResult parsed, string why)
    {
        if ((Read(parsed) ?? Environment.GetEnvironmentVariable(Variable)) is not (null or SpaceName.Default))
            throw new UsageException($"{why}; omit {Name} and unset {Variable}");
    }
}
