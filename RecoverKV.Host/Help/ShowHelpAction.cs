using System.CommandLine;
using System.CommandLine.Invocation;
using System.Globalization;
using RecoverKV.Host.Commands;

namespace RecoverKV.Host.Help;

/// <summary>Handles <c>--help</c>: prints the overview for the root, or the page of one command.</summary>
/// <param name="isShell">Whether the commands are typed in the shell, without the name of the program.</param>
internal sealed class ShowHelpAction(bool isShell) : SynchronousCommandLineAction
{
    public const int OptionColumn = 25;
    private const int CommandColumn = 14, TopicColumn = 15;
    private const string Program = "recoverkv ";

    /// <summary>Help is shown even if required arguments are missing.</summary>
    public override bool ClearsParseErrors => true;

    /// <summary>Whether this is the help of the shell.</summary>
    public bool IsShell => isShell;

    private string Prefix => isShell ? "" : Program;

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        parseResult.InvocationConfiguration.Output.Write(PageOf(parseResult.CommandResult.Command));
        return ExitCode.Done;
    }

    /// <summary>The help page of a command.</summary>
    public string PageOf(Command command)
    {
        var page = new HelpWriter();
        if (command is RootCommand) WriteOverview(page, command);
        else WriteCommand(page, command);
        return page.ToString();
    }

    /// <summary>The name of a command after those of its parents, such as "lease grant".</summary>
    public static string PathOf(Command command) =>
        command.Parents.FirstOrDefault() is Command parent and not RootCommand
            ? $"{PathOf(parent)} {command.Name}"
            : command.Name;

    private void WriteOverview(HelpWriter page, Command root)
    {
        page.Paragraphs(root.Description ?? "");
        page.Lines("Usage", [$"{Prefix}COMMAND [ARGUMENTS] [OPTIONS]"]);
        foreach (var group in HelpTopics.Groups)
        {
            var commands = group.Commands.SelectMany(name => root.Subcommands.Where(c => c.Name == name));
            page.Table(group.Title, CommandColumn, Rows(commands));
        }

        if (!isShell)
        {
            page.Lines("Examples", HelpTopics.Examples);
            page.Table("Help topics", TopicColumn, [.. GeneralTopics.All.Select(t => (t.Name, t.Summary))]);
        }

        page.Paragraphs(
            $"Run `{Prefix}help COMMAND` for the options and examples of a command"
            + (isShell ? "." : ", or `recoverkv help TOPIC`."));
    }

    private void WriteCommand(HelpWriter page, Command command)
    {
        var path = PathOf(command);
        var topic = HelpTopics.Of(path);
        var options = command.Options.Where(o => !o.Hidden).ToList();
        page.Paragraphs($"{command.Description}.");
        page.Lines("Usage", [Prefix + string.Join(' ', UsageOf(command, options).Prepend(path))]);
        if (topic is not null) page.Paragraphs(topic.Details);
        page.Table("Commands", CommandColumn, Rows(command.Subcommands));
        page.Table("Arguments", OptionColumn,
        [
            .. command.Arguments.Where(a => !a.Hidden).Select(
                a => (a.Name, Describe(a, a.HasDefaultValue ? a.GetDefaultValue() : null))),
        ]);
        // The --zone of these commands is the node's own.
        var forConnection = path is "node" or "init" ? [] : options.FindAll(IsForConnection);
        page.Table("Options", OptionColumn, Rows(options.Except(forConnection)));
        page.Table("Connection options", OptionColumn, Rows(forConnection));
        if (options.Exists(o => o.HelpName == Arguments.Duration)) page.Paragraphs(HelpTopics.Durations);
        var examples = topic?.Examples ?? [];
        // The shell has no pipes.
        page.Lines("Examples", isShell
            ? [.. examples.Where(e => e.StartsWith(Program, StringComparison.Ordinal)).Select(e => e[Program.Length..])]
            : examples);
        if (command.Subcommands.Count > 0)
            page.Paragraphs($"Run `{Prefix}{path} COMMAND --help` for the options of a command.");
    }

    private static IEnumerable<string> UsageOf(Command command, List<Option> options)
    {
        if (command.Subcommands.Count > 0) yield return "COMMAND";
        foreach (var option in options.Where(o => o.Required)) yield return LabelOf(option);
        if (options.Exists(o => !o.Required)) yield return "[OPTIONS]";
        foreach (var argument in command.Arguments.Where(a => !a.Hidden))
        {
            var name = argument.Arity.MaximumNumberOfValues > 1 ? $"{argument.Name}..." : argument.Name;
            yield return argument.Arity.MinimumNumberOfValues == 0 || argument.HasDefaultValue ? $"[{name}]" : name;
        }
    }

    private static bool IsForConnection(Option option) =>
        option.Name == UserArguments.WithoutTls || CommandTree.ConnectionOptions.Contains(option.Name);

    private static List<(string, string)> Rows(IEnumerable<Command> commands) =>
        [.. commands.Where(c => !c.Hidden).Select(c => (c.Name, c.Description ?? ""))];

    private static List<(string, string)> Rows(IEnumerable<Option> options) =>
        [.. options.Select(o => (LabelOf(o), Describe(o, o.HasDefaultValue ? o.GetDefaultValue() : null)))];

    private static string LabelOf(Option option)
    {
        var names = string.Join(", ", CommandTree.ShownNamesOf(option));
        if (option.ValueType == typeof(bool)) return names;
        return option.Arity.MinimumNumberOfValues == 0 && option.Arity.MaximumNumberOfValues == 1
            ? $"{names} [{option.HelpName}]"
            : $"{names} {option.HelpName}";
    }

    private static string Describe(Symbol symbol, object? defaultValue) => defaultValue switch
    {
        // A flag that is off, or no limit.
        null or false or long.MaxValue => symbol.Description ?? "",
        _ => string.Create(CultureInfo.InvariantCulture, $"{symbol.Description} Default: {defaultValue}."),
    };
}
