using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands;

/// <summary><c>watch [PREFIX|--only KEY|--from KEY --to KEY] [--revision N] [--previous] [--no-puts|--no-deletes]
/// [--limit N] [--format text|ndjson|--json] [--hex|--base64] [-- PROGRAM ARGS...]</c></summary>
internal static class WatchCommand
{
    public static Command Create(CommandContext context)
    {
        RangeArguments range = null!;
        ByteFormOptions bytes = null!;
        ProgramArguments program = null!;
        var only = Arguments.Text("--only", "KEY", "Watch only this key.");
        var revision = Arguments.Revision("Start at this revision (inclusive). Default: only new changes.");
        var previous = Arguments.Flag("--previous", "Also print the previous value, on a separate \"old\" line.");
        var noPuts = Arguments.Flag("--no-puts", "Report only deletes.");
        var noDeletes = Arguments.Flag("--no-deletes", "Report only puts.");
        var limit = Arguments.Limit("Exit after N events.");
        var format = new Option<string>("--format", "-f")
        {
            Description = "The output format: text (revision, put or delete, key, value; newlines are shown as \\n) or "
                + "ndjson (lossless).",
            HelpName = "text|ndjson",
            DefaultValueFactory = _ => "text",
        };
        format.AcceptOnlyFromAmong("text", "ndjson");
        var json = JsonOutput.NewOption();
        var exec = new Option<string?>("--exec")
        {
            HelpName = "COMMAND",
            Description = "Like PROGRAM, but run this shell command line for each event.",
        };
        var command = context.NewCommand(
            "watch", "Stream changes to keys", parsed =>
            {
                var form = bytes.Read(parsed);
                var keys = range.Read(parsed, form, ProgramArguments.Before(parsed, range.Prefix));
                if (form.KeyOf("--only", parsed.GetValue(only)) is { } key)
                {
                    if (!keys.From.IsEmpty || keys.To is not null)
                        throw new UsageException("--only cannot be used with PREFIX, --from or --to");
                    keys = KeyRange.Only(key);
                }

                var options = new WatchOptions
                {
                    FromRevision = parsed.GetValue(revision),
                    Previous = parsed.GetValue(previous),
                    WithoutPuts = parsed.GetValue(noPuts),
                    WithoutDeletes = parsed.GetValue(noDeletes),
                };
                var run = program.Read(parsed);
                if (parsed.GetValue(exec) is { } line)
                {
                    if (run is not null) throw new UsageException("--exec cannot be used with a program after --");
                    run = ChildProgram.OfShell(line);
                }

                var isJson = parsed.GetValue(json) || parsed.GetValue(format) == "ndjson";
                return UnreachableWarning.Around(context.Terminal, (client, _) => StreamRunner.RunAsync(
                    interrupt => TellAsync(
                        client.WatchAsync(keys, options, interrupt), parsed.GetValue(limit),
                        run is null
                            ? new EventPrinter(context.Terminal.Output, form, isJson, interrupt).PrintAsync
                            : new EventProgram(run, form, interrupt).RunAsync), prints: run is null));
            });
        range = new RangeArguments(command, "Watch");
        command.With(only, revision, previous, noPuts, noDeletes, limit, format, json, exec);
        bytes = new ByteFormOptions(command, "PREFIX, key options and reported keys and values");
        program = new ProgramArguments(
            command,
            "Run this program for each event instead of printing it. Events are handled one at a time, and the watch "
            + "stops if the program fails. The program receives the value on standard input, and RECOVERKV_EVENT (put "
            + "or delete), RECOVERKV_EVENT_KEY, RECOVERKV_EVENT_VALUE and RECOVERKV_EVENT_REVISION in its "
            + "environment.");
        command.Validators.Add(result =>
        {
            if (result.GetValue(noPuts) && result.GetValue(noDeletes))
                result.AddError("watch: --no-puts and --no-deletes cannot be used together");
            if (result.GetValue(json) && result.GetResult(format) is { Implicit: false })
                result.AddError("watch: --json and --format cannot be used together");
        });
        return command;
    }

    /// <summary>Hands on the events of a revision together, until so many have been.</summary>
    private static async Task TellAsync(
        IAsyncEnumerable<WatchEvent> events, long most, Func<IReadOnlyList<WatchEvent>, Task> take)
    {
        if (most == 0) return;
        var revision = new List<WatchEvent>();
        await foreach (var told in events)
        {
            if (!ReservedKeys.Holds(told.Item.Key)) revision.Add(told);
            if (!told.IsLast && revision.Count < most) continue;
            await take(revision);
            most -= revision.Count;
            if (most == 0) return;
            revision.Clear();
        }
    }
}
