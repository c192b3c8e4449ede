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

        `recoverkv help COMMAND` adds the arguments, details and examples. [Command line](../use/cli.md) describes
        exit codes, formats and environment variables.

        An entry names its [shared options](#shared-options) after "Shared", including the groups
        [connection](#connection-options), [archive](#archive-options) and [new space](#new-space-options). The options
        of an entry such as `lease COMMAND` apply to all its subcommands.
        """;

    private readonly Command _root;
    private readonly List<HelpRow> _connection;
    private readonly List<HelpRow> _shared;
    private readonly List<HelpRow> _archive;
    private readonly List<HelpRow> _newSpace;

    public CommandsPage(Command root)
    {
        _root = root;
        _connection = RowsOf(Named("get"), "Connection options");
        var rows = LeavesOf(root).SelectMany(OptionsOf).ToList();
        // If a name has several meanings, only the most frequent one is shared.
        _shared =
        [
            .. rows.CountBy(row => row).Where(uses => uses.Value > 1)
                .OrderByDescending(uses => uses.Value).Select(uses => uses.Key)
                .ExceptBy(_connection.Select(row => row.Name), row => row.Name)
                .OrderBy(row => rows.IndexOf(row)),
        ];
        _archive = GroupOf("archive", "list");
        _newSpace = GroupOf("space", "create");
    }

    public string Generate()
    {
        string[] blocks =
        [
            Introduction,
            .. HelpTopics.Groups.SelectMany(group => group.Commands.SelectMany(SectionOf).Prepend($"## {group.Title}")),
            "## Connection options", ListOf(_connection),
            "## Archive options", ListOf(_archive),
            "## New space options", ListOf(_newSpace),
            "## Shared options", ListOf([.. _shared.Except(_archive).Except(_newSpace)]),
        ];
        return string.Join("\n\n", blocks).ReplaceLineEndings("\n") + "\n";
    }

    /// <summary>The visible commands that have no subcommands.</summary>
    public static IEnumerable<Command> LeavesOf(Command command) =>
        command.Subcommands.Count == 0 ? [command] : command.Subcommands.Where(c => !c.Hidden).SelectMany(LeavesOf);

    private Command Named(string name) => _root.Subcommands.Single(command => command.Name == name);

    /// <summary>The shared options of a subcommand, which other commands take as a whole.</summary>
    private List<HelpRow> GroupOf(string parent, string name) =>
        OptionsOf(Named(parent).Subcommands.Single(command => command.Name == name))
            .FindAll(row => row.Name != "--json" && _shared.Contains(row));

    private IEnumerable<string> SectionOf(string name)
    {
        var command = Named(name);
        var common = CommonOptionsOf(command);
        yield return $"### {name}";
        if (common.Count > 0) yield return EntryOf(command, common);
        foreach (var leaf in LeavesOf(command)) yield return EntryOf(leaf, [.. OptionsOf(leaf).Except(common)]);
    }

    private string EntryOf(Command command, List<HelpRow> options)
    {
        var own = options.Except(_connection).Except(_shared).ToList();
        var shared = options.Intersect(_shared).Select(row => SharedNameOf(row, options)).Distinct().ToList();
        var missing = NamesOf(_connection).Except(NamesOf(options)).ToList();
        if (missing.Count == 0) shared.Insert(0, "connection");
        else if (missing.Count <= 2) shared.Insert(0, $"connection (except {string.Join(", ", missing)})");
        else shared.AddRange(NamesOf(options.Intersect(_connection)));

        var usage = CommonUsage().Replace(BlockOf(command, "Usage").Trim(), "");
        var note = shared.Count == 0 ? "" : $" Shared: {string.Join(", ", shared)}.";
        var summary = command.Subcommands.Count == 0 ? $"{Markdown(command.Description!)}." : "";
        return $"**`{usage}`**\n\n"
            + Wrap(summary + note, "")
            + (own.Count == 0 ? "" : $"\n\n{ListOf(own)}");
    }

    private string SharedNameOf(HelpRow row, List<HelpRow> options) =>
        _archive.Contains(row) && _archive.TrueForAll(options.Contains) ? "archive"
        : _newSpace.Contains(row) && _newSpace.TrueForAll(options.Contains) ? "new space"
        : $"`{row.Name}`";

    private static List<string> NamesOf(IEnumerable<HelpRow> rows) => [.. rows.Select(row => $"`{row.Name}`")];

    private static List<HelpRow> CommonOptionsOf(Command parent) => parent.Subcommands.Count == 0
        ? []
        : LeavesOf(parent).Select(OptionsOf).Aggregate((common, next) => common.FindAll(next.Contains));

    private static List<HelpRow> OptionsOf(Command command) =>
        [.. RowsOf(command, "Options").Select(Generalized), .. RowsOf(command, "Connection options")];

    // The help of these options differs only in the arguments that it names.
    private static HelpRow Generalized(HelpRow row) => row.Name switch
    {
        "--hex" => row with { Text = "Use hexadecimal for the keys and values that are given or printed." },
        "--base64" => row with { Text = "Like --hex, with base64." },
        _ => row,
    };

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

    [GeneratedRegex(@"^recoverkv | \[OPTIONS\]")]
    private static partial Regex CommonUsage();

    // A label, then the lines of its description. After a long label, the description starts on the next line.
    [GeneratedRegex(@"^  (?<label>(-\w, )?(?<name>--[\w-]+).*?)(( {2,}|\n {3,})(?<text>.+))+", RegexOptions.Multiline)]
    private static partial Regex Row();

    // Text that is code already, the name of an option, or a lone dash, which could start a list item.
    [GeneratedRegex(@"`[^`]+`|--[\w=-]+|(?<= )-(?= )")]
    private static partial Regex Code();

    [GeneratedRegex(@"\S.{0,117}(?= |$)")]
    private static partial Regex Line();

    private sealed record HelpRow(string Name, string Label, string Text);
}
