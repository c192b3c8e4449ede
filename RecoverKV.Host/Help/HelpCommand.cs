using System.CommandLine;

namespace RecoverKV.Host.Help;

/// <summary><c>help [COMMAND...]</c></summary>
internal static class HelpCommand
{
    public static Command Create(Terminal terminal, bool isShell = false)
    {
        var names = new Argument<string[]>("COMMAND")
        {
            Description = "The command, and its subcommand if it has any. Default: list all commands.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var command = new Command("help", "Show the options and examples of a command") { names };
        command.SetAction(parsed =>
        {
            var topic = (parsed.GetValue(names) ?? []).Aggregate(parsed.RootCommandResult.Command, CommandTree.Find);
            terminal.Out.Write(new ShowHelpAction(isShell).PageOf(topic));
        });
        return command;
    }
}
