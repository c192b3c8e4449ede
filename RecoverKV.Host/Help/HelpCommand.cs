using System.CommandLine;

namespace RecoverKV.Host.Help;

/// <summary><c>help [COMMAND...]</c></summary>
internal static class HelpCommand
{
    public static Command Create(Terminal terminal, bool isShell = false)
    {
        var names = new Argument<string[]>("COMMAND")
        {
            Description = "A command with any subcommand, or a topic. Default: list all commands.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var command = new Command("help", "Show the options and examples of a command, or a topic") { names };
        command.SetAction(parsed =>
        {
            var (root, path) = (parsed.RootCommandResult.Command, parsed.GetValue(names) ?? []);
            var topic = path is [var name] && !CommandTree.CommandNames(root).Contains(name) ? TopicPage(name) : null;
            terminal.Out.Write(topic ?? new ShowHelpAction(isShell).PageOf(path.Aggregate(root, CommandTree.Find)));
        });
        return command;
    }

    private static string? TopicPage(string name)
    {
        if (GeneralTopics.All.Find(topic => topic.Name == name).Write is not { } write)
            return Suggestions.For(name, GeneralTopics.Names) is { } suggestion
                ? throw new UsageException($"unknown topic \"{name}\"{suggestion} (see --help)")
                : null;
        var page = new HelpWriter();
        write(page);
        return page.ToString();
    }
}
