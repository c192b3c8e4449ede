using System.CommandLine;
using System.Text.RegularExpressions;
using RecoverKV.Host.Help;

namespace RecoverKV.Specs.Release;

/// <summary>Generates docs/reference/commands.md from the pages that <c>--help</c> prints.</summary>
internal sealed partial class CommandsPage
{
    private const string Introduction =
        """
        # Commands

        <!-- Generated from the help. To update this page, see CONTRIBUTING.md. -->

        This page lists every command of `recoverkv` and its options. `recoverkv help COMMAND` adds the arguments,
        details and examples. [Command line](../use/cli.md) describes exit codes, formats and environment variables.

        Options that several commands have are described once, under [Connection options](#connection-options) and
        [Shared options](#shared-options). A command's entry names them after "Shared".
        """;

    private readonly Command _root;
    private readonly List<HelpRow> _connection;
    private readonly List<HelpRow> _shared;

    public CommandsPage(Command root)
    {
        _root = root;
        _connection = RowsOf(Named("get"), "Connection options");
        // If a name has several meanings, only the most frequent one is shared.
        _shared =
        [
            .. LeavesOf(root).SelectMany(OptionsOf).CountBy(row => row).Where(uses => uses.Value > 1)
                .OrderByDescending(uses => uses.Value).Select(uses => uses.Key)
                .ExceptBy(_connection.Select(row => row.Name), row => row.Name)
                .OrderBy(row => row.Name, StringComparer.Ordinal),
        ];
    }

    public string Generate()
    {
        string[] blocks =
        [
            Introduction,
            .. HelpTopics.Groups.SelectMany(group => group.Commands.SelectMany(SectionOf).Prepend($"## {group.Title}")),
            "## Connection options", ListOf(_connection),
            "## Shared options", ListOf(_shared),
        ];
        return string.Join("\n\n", blocks).ReplaceLineEndings("\n") + "\n";
    }

    /// <summary>The visible commands that have no subcommands.</summary>
    public static IEnumerable<Command> LeavesOf(Command command) =>
        command.Subcommands.Count == 0 ? [command] : command.Subcommands.Where(c => !c.Hidden).SelectMany(LeavesOf);

    private Command Named(string name) => _root.Subcommands.Single(command => command.Name == name);

    private IEnumerable<string> SectionOf(string name) =>
        LeavesOf(Named(name)).SelectMany(EntryOf).Prepend($"### {name}");

    private IEnumerable<string> EntryOf(Command command)
    {
        var options = OptionsOf(command);
        var own = options.Except(_connection).Except(_shared).ToList();
        var shared = options.Intersect(_shared).Select(row => $"`{row.Name}`").ToList();
        if (_connection.TrueForAll(row => options.Exists(option => option.Name == row.Name)))
            shared.Insert(0, "connection");
        else
            shared.AddRange(options.Intersect(_connection).Select(row => $"`{row.Name}`"));

        var note = shared.Count == 0 ? "" : $" Shared: {string.Join(", ", shared)}.";
        yield return $"**`{BlockOf(command, "Usage").Trim()}`**";
        yield return Wrap($"{Markdown(command.Description!)}.{note}", "");
        if (own.Count > 0) yield return ListOf(own);
    }

    private static List<HelpRow> OptionsOf(Command command) =>
        [.. RowsOf(command, "Options"), .. RowsOf(command, "Connection options")];

    private static List<HelpRow> RowsOf(Command command, string heading) =>
    [
        .. Row().Matches(BlockOf(command, heading)).Select(row => new HelpRow(
            row.Groups["name"].Value, row.Groups["label"].Value,
            string.Join(' ', row.Groups["text"].Captures.Select(line => line.Value)))),
    ];

    private static string BlockOf(Command command, string heading) =>
        new ShowHelpAction(isShell: false).PageOf(command).Split($"\n\n{heading}:\n") is [_, var rest]
            ? rest.Split("\n\n")[0]
            : "";

    private static string ListOf(List<HelpRow> rows) =>
        string.Join('\n', rows.Select(row => Wrap($"- `{row.Label}`: {Markdown(row.Text)}", "  ")));

    private static string Markdown(string text) => Code().Replace(text, code => $"`{code.Value.Trim('`')}`");

    private static string Wrap(string text, string indent) =>
        string.Join($"\n{indent}", Line().Matches(text).Select(line => line.Value));

    // A label, then the lines of its description. After a long label, the description starts on the next line.
    [GeneratedRegex(@"^  (?<label>(-\w, )?(?<name>--[\w-]+).*?)(( {2,}|\n {3,})(?<text>.+))+", RegexOptions.Multiline)]
    private static partial Regex Row();

    // Text that is code already, the name of an option, or a lone dash, which could start a list item.
    [GeneratedRegex(@"`[^`]+`|--[\w-]+|(?<= )-(?= )")]
    private static partial Regex Code();

    [GeneratedRegex(@"\S.{0,117}(?= |$)")]
    private static partial Regex Line();

    private sealed record HelpRow(string Name, string Label, string Text);
}
