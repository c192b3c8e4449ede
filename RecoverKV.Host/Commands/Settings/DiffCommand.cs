using System.CommandLine;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.KeyHistory;
using RecoverKV.Host.Sources;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands.Settings;

/// <summary><c>diff SOURCE... --prefix P [--prune] [--show-values] [--json]</c></summary>
internal static class DiffCommand
{
    public static Command Create(CommandContext context)
    {
        SourceArguments source = null!;
        var showValues = Arguments.Flag("--show-values", "Print the values even if the output is not a terminal.");
        var command = context.NewCommand("diff", "Show how a prefix differs from a file or a directory", parsed =>
        {
            var read = source.Read(parsed);
            var hasValues = parsed.GetValue(showValues) || context.Terminal.OutputIsTerminal;
            return async (client, cancellation) =>
            {
                using var plan = await read(client, cancellation);
                await foreach (var each in plan.CompareAsync(cancellation))
                    if (each.Action != SourceAction.Keep) Print(context.Terminal, parsed, each, hasValues);
                JsonOutput.Print(context.Terminal, parsed, null, json => Write(json, plan));
                var differences = plan.Writes + plan.Leased;
                context.Terminal.Error.WriteLine($"{Failures.Prefix}at revision {plan.Revision}, " + (differences == 0
                    ? "nothing differs"
                    : $"`apply` would create {plan.Created}, change {plan.Changed} and delete {plan.Deleted}"));
                if (differences > 0 && !hasValues)
                    context.Terminal.Error.WriteLine($"{Failures.Prefix}--show-values prints the values");
                ReportExtra(context.Terminal, plan);
                return differences == 0 ? ExitCode.Done : ExitCode.Negative;
            };
        });
        source = new SourceArguments(context, command);
        return command.With(showValues, JsonOutput.NewOption());
    }

    public static void Write(Utf8JsonWriter json, SourcePlan plan)
    {
        json.WriteNumber("revision", plan.Revision);
        json.WriteNumber("created", plan.Created);
        json.WriteNumber("changed", plan.Changed);
        json.WriteNumber("deleted", plan.Deleted);
        json.WriteNumber("leased", plan.Leased);
        json.WriteNumber("extra", plan.Extra);
    }

    public static void ReportExtra(Terminal terminal, SourcePlan plan)
    {
        if (plan.Extra > 0)
            terminal.Error.WriteLine(
                $"{Failures.Prefix}the source lacks {HistoryText.Keys(plan.Extra)} of the prefix; see --prune");
    }

    /// <summary>A key without the marks of its slashes, which are no text.</summary>
    public static string Show(Key key) =>
        HistoryText.Show(key, ByteForm.Text).Replace("\uFFFD/", @"\xff/", StringComparison.Ordinal);

    private static void Print(Terminal terminal, ParseResult parsed, SourceKey each, bool hasValues)
    {
        var note = each.Action == SourceAction.SkipLeased ? ", which `apply` leaves alone" : "";
        JsonOutput.Print(terminal, parsed, $"{each.Verb} {Show(each.Key)}{note}", json =>
        {
            json.WriteString("change", each.Verb);
            json.WriteBytes("key", each.Key.Bytes, ByteForm.Text);
            if (!hasValues) return;
            if (each.Stored is { } stored) json.WriteBytes("previous", stored.Value, ByteForm.Text);
            if (each.Wanted is { } wanted) json.WriteBytes("value", wanted.Value, ByteForm.Text);
        });
        if (!hasValues || JsonOutput.IsRequested(parsed)) return;
        ReadOnlySpan<byte> before = TextOf(each.Stored), after = TextOf(each.Wanted);
        HistoryText.Print(terminal, TextDiff.Of(before, after)
            ?? [new(DiffKind.Skipped, $"binary, from {before.Length} to {after.Length} bytes")]);
    }

    private static ReadOnlySpan<byte> TextOf(KeyValue? item) =>
        item is null ? [] : item.Value.Span is [SettingsTree.Mark] ? "(null)"u8 : item.Value.Span;
}
