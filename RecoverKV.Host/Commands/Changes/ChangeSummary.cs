using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Host.Help;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>What a command is about to do to data. It is the result of a dry run, and a real run prints the same on
/// standard error.</summary>
/// <param name="Action">One word, such as "delete".</param>
/// <param name="Space">The key space.</param>
/// <param name="Removed">The data that goes.</param>
/// <param name="Source">The data that comes.</param>
internal sealed record ChangeSummary(string Action, string Space, SummaryStore? Removed, SummaryStore? Source = null)
{
    private const string DryRun = "--dry-run";

    /// <summary>Until when the removed data can be brought back; null if it cannot.</summary>
    public DateTimeOffset? KeptUntil { get; init; }

    /// <summary>How it can be undone, or why not, if <see cref="KeptUntil"/> does not say enough. It is empty if
    /// the command says that afterwards.</summary>
    public string? Undo { get; init; }

    /// <summary>The command's own lines.</summary>
    public IEnumerable<(string Label, string Text)> Details { get; init; } = [];

    /// <summary>Writes the command's own JSON fields.</summary>
    public Action<Utf8JsonWriter>? WriteDetails { get; init; }

    /// <summary>The kept data that may give way.</summary>
    public IReadOnlyList<StoreInfo>? Evicted { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];

    public static Option<bool> NewOption() => Arguments.Flag(DryRun, "Show what would happen, and change nothing.");

    public static bool IsDryRun(ParseResult parsed) => parsed.CommandResult.Children
        .Any(child => child is OptionResult { Option.Name: DryRun } option && option.GetValueOrDefault<bool>());

    /// <summary>The command as an action, such as "user-delete".</summary>
    public static string ActionOf(ParseResult parsed) =>
        ShowHelpAction.PathOf(parsed.CommandResult.Command).Replace(' ', '-');

    public static string Show(DateTimeOffset time) => $"{time.UtcDateTime:s}Z";

    /// <summary>Prints it, and returns whether the command is to go on.</summary>
    public bool Announce(Terminal terminal, ParseResult parsed)
    {
        var isDryRun = IsDryRun(parsed);
        if (isDryRun && JsonOutput.IsRequested(parsed)) WriteJson(terminal);
        else foreach (var line in Lines()) (isDryRun ? terminal.Out : terminal.Error).WriteLine(line);
        Changes.Warnings.Print(terminal, Warnings);
        if (isDryRun) EndDryRun(terminal);
        return !isDryRun;
    }

    public static int EndDryRun(Terminal terminal)
    {
        terminal.Error.WriteLine($"{Failures.Prefix}this is a dry run; nothing was changed");
        return ExitCode.Done;
    }

    private IEnumerable<string> Lines()
    {
        yield return $"Plan for the key space {Space}: {Action}";
        if (Removed is not null) yield return $"  removes  {Printable.Line($"{Removed}")}";
        if (Source is not null) yield return $"  source   {Printable.Line($"{Source}")}";
        foreach (var store in Evicted ?? [])
            yield return $"  evicts   {Printable.Line($"{SummaryStore.Of(store)}")}";
        foreach (var (label, text) in Details) yield return $"  {label,-8} {text}";
        if (Undo is [_, ..]) yield return $"  undo     {Undo}";
        else if (Undo is null && Removed is not null)
            yield return $"  undo     {(KeptUntil is { } until ? $"possible until {Show(until)}" : "not possible")}";
    }

    private void WriteJson(Terminal terminal) => JsonOutput.Write(terminal, json =>
    {
        json.WriteBoolean("dryRun", true);
        json.WriteString("action", Action);
        json.WriteString("space", Space);
        Removed?.Write(json, "removed");
        Source?.Write(json, "source");
        if (Evicted is [_, ..])
            json.WriteObjects("evicts", Evicted, store => SummaryStore.Of(store)!.WriteFields(json));
        json.WriteString("keptUntil", KeptUntil is { } until ? Show(until) : null);
        json.WriteStrings("warnings", Warnings);
        WriteDetails?.Invoke(json);
    });
}
