using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Help;

namespace RecoverKV.Host;

/// <summary>Finds commands and options by name, and explains names that do not exist.</summary>
internal static class CommandTree
{
    /// <summary>The options with a value that may also come before the command, as in <c>etcdctl</c>.</summary>
    public static readonly string[] ConnectionOptions =
    [
        "--contact", "-c", "--endpoints", "--timeout", "--zone", "--cacert", "--cert", "--key", "--user",
        "--password-file", Profile.Option, SpaceOption.Name,
    ];

    /// <summary>The name of a command and its aliases.</summary>
    public static IEnumerable<string> NamesOf(Command command) => command.Aliases.Prepend(command.Name);

    /// <summary>The name of an option and its aliases.</summary>
    public static IEnumerable<string> NamesOf(Option option) => option.Aliases.Prepend(option.Name);

    /// <summary>The names of an option that help shows: its letter, if it has one, and one word.</summary>
    public static IEnumerable<string> ShownNamesOf(Option option) =>
        option.Aliases.Where(alias => alias.Length == 2).Append(option.Name);

    /// <summary>The names and aliases of the subcommands that help lists.</summary>
    public static IEnumerable<string> CommandNames(Command parent) =>
        parent.Subcommands.Where(c => !c.Hidden).SelectMany(NamesOf);

    /// <summary>The names of the options that a command accepts.</summary>
    public static IEnumerable<string> OptionNames(Command command) =>
        command.Options.Where(o => !o.Hidden).SelectMany(NamesOf).Append("--help").Distinct();

    /// <summary>The subcommand with this name or alias.</summary>
    /// <exception cref="UsageException">There is none.</exception>
    public static Command Find(Command parent, string name) =>
        parent.Subcommands.FirstOrDefault(c => c.Name == name || c.Aliases.Contains(name))
        ?? throw new UsageException(UnknownCommand(parent, name));

    /// <summary>Moves connection options and <c>--json</c> from before the command to directly after it.</summary>
    /// <exception cref="UsageException">The command, or an option before it, is unknown.</exception>
    public static IReadOnlyList<string> CommandFirst(Command root, IReadOnlyList<string> args)
    {
        List<string> path = [], options = [];
        var (command, next) = (root, 0);
        while (command.Subcommands.Count > 0 && next < args.Count)
        {
            var argument = args[next];
            if (!argument.StartsWith('-'))
            {
                command = Find(command, argument);
                path.Add(argument);
            }
            else if (argument is "--json" or UserArguments.WithoutTls)
            {
                options.Add(argument);
            }
            else if (Array.IndexOf(ConnectionOptions, argument.Split('=')[0]) >= 0)
            {
                options.Add(argument);
                if (!argument.Contains('=') && next + 1 < args.Count) options.Add(args[++next]);
            }
            else if (argument is "--" or "-h" or "--help" or "--version")
            {
                break;
            }
            else
            {
                // The option of a subcommand, such as --stale, is misplaced and not a misspelling of --space.
                var isMisplaced = command.Subcommands.SelectMany(OptionNames).Contains(argument.Split('=')[0]);
                var names = isMisplaced ? [] : OptionNames(command).Concat(ConnectionOptions).Append("--json");
                throw UnknownOption(argument, names, "; the options of a command go after its name");
            }

            next++;
        }

        if (options.Count == 0) return args;
        return command.Subcommands.Count > 0 && next == args.Count
            ? throw new UsageException($"expected a command after {options[0].Split('=')[0]} (see --help)")
            : [.. path, .. options, .. args.Skip(next)];
    }

    /// <summary>Rejects unknown options, which the parser would otherwise accept as a key or value.</summary>
    /// <exception cref="UsageException">There is one.</exception>
    public static void CheckOptions(ParseResult parsed)
    {
        var arguments = parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(a => a.Tokens)
            .Select(t => t.Value).Concat(parsed.UnmatchedTokens).ToList();
        var literal = parsed.Tokens.SkipWhile(t => t.Type != TokenType.DoubleDash).Skip(1).Count();
        var unknown = arguments.SkipLast(literal).FirstOrDefault(a => a.Length > 1 && a[0] == '-'
            && !double.TryParse(a, NumberStyles.Float, CultureInfo.InvariantCulture, out _));
        if (unknown is null) return;
        var command = parsed.CommandResult.Command;
        throw UnknownOption(
            unknown, OptionNames(command),
            command.Arguments.Count > 0 ? "; put -- before a key or value that starts with a dash" : "");
    }

    private static UsageException UnknownOption(string argument, IEnumerable<string> names, string advice)
    {
        var name = argument.Split('=')[0];
        // etcdctl has these two.
        if (name is "--password" or "--new-user-password")
            return new($"{name}: {PasswordInput.NoArgument}; use "
                + $"{(name == "--password" ? "--password-file" : "--new-password-file")} or the prompt (see --help)");
        var shown = MayHoldPassword(name) ? name : argument;
        return new($"unknown option {shown}{Suggestions.For(name, [.. names]) ?? advice} (see --help)");
    }

    /// <summary>Whether somebody may have typed a password as the value of this option, known or not.</summary>
    public static bool MayHoldPassword(string option) => option.StartsWith('-')
        && (option.Contains("user", StringComparison.Ordinal) || option.Contains("pass", StringComparison.Ordinal));

    private static string UnknownCommand(Command parent, string name)
    {
        var isShell = parent.Options.Any(o => o.Action is ShowHelpAction { IsShell: true });
        if (isShell && HelpTopics.Groups.Any(g => g.Commands.Contains(name)))
            return $"the command \"{name}\" is not available in the shell; run `recoverkv {name}` outside it";
        List<string> names = [.. CommandNames(parent)];
        if (parent is RootCommand) names.Add(isShell ? "exit" : "--version");
        var path = parent.Parents.Any() ? $"{ShowHelpAction.PathOf(parent)} " : "";
        return $"unknown command \"{path}{name}\"{Suggestions.For(name, names)} (see {path}--help)";
    }
}
