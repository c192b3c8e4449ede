using System.CommandLine;
using System.CommandLine.Invocation;
using RecoverKV.Client;
using RecoverKV.Host.Loading;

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
            "--dry-run", "Check the input and show its first records. Store nothing, and do not connect.");
        var json = Arguments.Flag("--json", "Print the result as JSON.");
        LoadOptions options = null!;
        LoadRun NewRun(ParseResult parsed) =>
            new(context.Terminal, options.Read(parsed, parsed.GetRequiredValue(file)), parsed.GetValue(json));

        var command = context.NewCommand("load",
            "Import keys and values from TSV, CSV, JSON or .env files",
            parsed =>
            {
                var run = NewRun(parsed);
                return async (client, _) =>
                {
                    await using var input = Open(context, parsed.GetRequiredValue(file));
                    return await run.StoreAsync(
                        input,
                        record => client.PutAsync(
                            new Key(record.Key), record.Value, returnPrevious: false, CancellationToken.None),
                        client.MaxKeyAndValueBytes);
                };
            },
            // Long enough for a load to continue after an outage of all nodes.
            timeout: 60);
        var connectAndLoad = (AsynchronousCommandLineAction)command.Action!;
        command.SetAction(async (parsed, cancellation) =>
        {
            if (!parsed.GetValue(dryRun)) return await connectAndLoad.InvokeAsync(parsed, cancellation);
            await using var input = Open(context, parsed.GetRequiredValue(file));
            return await NewRun(parsed).CheckAsync(input);
        });
        command.Add(file);
        options = new LoadOptions(command);
        return command.With(dryRun, json);
    }

    private static Stream Open(CommandContext context, string name)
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
