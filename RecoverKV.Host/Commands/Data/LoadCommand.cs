using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Loading;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Commands;

/// <summary><c>load FILE|- [--dry-run] [--json] [OPTIONS]</c></summary>
internal static class LoadCommand
{
    public static Command Create(CommandContext context)
    {
        var file = Arguments.Text("FILE", "The input file, or - for standard input.");
        // Checked before the command connects to the cluster.
        file.Validators.Add(result =>
        {
            if (result.Tokens is not [{ Value: not "-" and { Length: > 0 } name }]) return;
            if (Directory.Exists(name)) result.AddError($"cannot read {name}: it is a directory");
            else if (!File.Exists(name)) result.AddError($"cannot read {name}: no such file");
        });
        var dryRun = Arguments.Flag(
            "--dry-run",
            "Check the input and show its first records, but store nothing. If a cluster is named and responds, also "
            + "check permissions, space and undo.");
        var json = Arguments.Flag("--json", "Print the result as JSON.");
        var includeLeased = Arguments.Flag(
            "--include-leased", "Store the records that show a lease, session or TTL as permanent keys.");
        LoadOptions options = null!;
        LoadRun NewRun(ParseResult parsed) =>
            new(context.Terminal, options.Read(parsed, parsed.GetRequiredValue(file)), parsed.GetValue(json))
            {
                IncludesLeased = parsed.GetValue(includeLeased),
            };

        var command = context.NewCommand("load",
            "Import keys and values from TSV, CSV, JSON or .env files",
            parsed =>
            {
                var run = NewRun(parsed);
                return async (client, cancellation) =>
                {
                    if (parsed.GetValue(dryRun))
                    {
                        var plan = await WriteCheck.BrieflyAsync(token => LoadPlan.StartAsync(client, token));
                        return await CheckAsync(parsed, plan, cancellation);
                    }

                    await using var input = Open(context, parsed.GetRequiredValue(file));
                    return await StoreAsync(context, parsed, client, run, input);
                };
            },
            // Long enough for a load to continue after an outage of all nodes.
            timeout: 60, offline: parsed => CheckAsync(parsed, null, CancellationToken.None));
        command.Add(file);
        options = new LoadOptions(command);
        return command.With(includeLeased, dryRun, json);

        async Task<int> CheckAsync(ParseResult parsed, LoadPlan? plan, CancellationToken cancellation)
        {
            await using var input = Open(context, parsed.GetRequiredValue(file));
            var code = await NewRun(parsed).CheckAsync(input, plan);
            if (plan is null)
                context.Terminal.Error.WriteLine(
                    "permissions, space and undo were not checked, because no cluster was named or it did not respond");
            else if (code is ExitCode.Done or ExitCode.Usage) await plan.PrintUndoAsync(context.Terminal, cancellation);
            return code;
        }
    }

    private static async Task<int> StoreAsync(
        CommandContext context, ParseResult parsed, RecoverKvClient client, LoadRun run, Stream input)
    {
        var (gate, edit) = (new Lock(), new KeyEdit { Started = DateTimeOffset.UtcNow });
        var code = await run.StoreAsync(input, PutAsync, client.MaxKeyAndValueBytes);
        await UndoHint.PrintAsync(context, parsed, client, edit);
        return code;

        async Task PutAsync(Record record)
        {
            var key = new Key(record.Key);
            try
            {
                var result = await client.PutAsync(key, record.Value, returnPrevious: false, CancellationToken.None);
                lock (gate) edit = edit.Including(key).At(result.Revision);
            }
            catch (OutcomeUnknownException)
            {
                lock (gate) edit = edit.Including(key) with { IsUncertain = true };
                throw;
            }
        }
    }

    public static Stream Open(CommandContext context, string name)
    {
        if (name == "-")
        {
            return context.FreeInput
                ?? throw new UsageException("cannot load from standard input inside the shell; name a file");
        }

        try
        {
            return new CancellableInput(new FileStream(
                name, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0, FileOptions.Asynchronous));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"cannot read {name}: {e.Message}");
        }
    }
}
