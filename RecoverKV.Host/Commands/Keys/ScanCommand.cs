using System.Buffers;
using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Records;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands;

/// <summary><c>scan [PREFIX] [--from KEY] [--to KEY] [--after KEY] [--revision N] [--limit N] [--reverse]
/// [--count-only|--keys-only] [--hex|--base64] [--stale] [--mixed-revisions] [--include-leased]
/// [--format F|--json]</c></summary>
internal static class ScanCommand
{
    public static Command Create(CommandContext context)
    {
        RangeArguments range = null!;
        ByteFormOptions bytes = null!;
        var after = Arguments.Text(
            "--after", "KEY", "Resume after this key, typically the last key of the previous scan.");
        var revision = Arguments.Revision("Read the keys as of this revision.");
        var limit = Arguments.Limit("Print at most N keys.");
        var reverse = Arguments.Flag("--reverse", "Print in descending key order.");
        var keys = Arguments.Flag("--keys-only", "Print only the keys, one per line.");
        var count = Arguments.Flag("--count-only", "Print only the number of keys.");
        var stale = Arguments.Stale();
        var mixed = Arguments.MixedRevisions();
        var includeLeased = Arguments.Flag(
            "--include-leased",
            "Write keys with a lease or TTL as tsv or csv to a pipe or file too. Do not load that output: it shows no "
            + "leases.");
        var format = FormatOption.Create();
        var json = JsonOutput.NewOption();
        var command = context.NewCommand(
            "scan", "List the keys and values in a range", parsed =>
            {
                var form = bytes.Read(parsed);
                var options = new ScanOptions
                {
                    Range = range.Read(parsed, form, parsed.GetValue(range.Prefix)),
                    After = form.KeyOf("--after", parsed.GetValue(after)),
                    Revision = parsed.GetValue(revision),
                    AllowMixedRevisions = parsed.GetValue(mixed),
                    Reverse = parsed.GetValue(reverse),
                    Consistency = parsed.GetValue(stale) ? ReadConsistency.Stale : ReadConsistency.Linearizable,
                };
                if (parsed.GetValue(count))
                {
                    return async (client, cancellation) =>
                    {
                        var found = await CountAsync(client, options, cancellation);
                        JsonOutput.Print(context.Terminal, parsed, $"{found}", o => o.WriteNumber("count", found));
                        return ExitCode.Done;
                    };
                }

                var isJson = parsed.GetValue(json);
                var chosen = parsed.GetValue(keys)
                    ? null
                    : RecordFormat.Choose(isJson ? "ndjson" : parsed.GetValue(format), null);
                return (client, cancellation) => PrintAsync(
                    context.Terminal, ItemsAsync(client, options, parsed.GetValue(limit), cancellation), chosen, form,
                    isJson, parsed.GetValue(includeLeased));
            });
        range = new RangeArguments(command, "Print");
        command.With(after, revision, limit, reverse, keys, count);
        bytes = new ByteFormOptions(command, "PREFIX, range bounds and printed keys and values");
        command.With(stale, mixed, includeLeased, format, json);
        command.Validators.Add(result =>
        {
            if (result.GetValue(count)
                && new Option[] { after, limit, reverse, keys, format }
                    .Any(o => result.GetResult(o) is { Implicit: false }))
                result.AddError(
                    "scan: --count-only cannot be used with --after, --limit, --reverse, --keys-only or --format");
            if (result.GetValue(keys) && result.GetResult(format) is { Implicit: false })
                result.AddError("scan: --keys-only and --format cannot be used together");
            if (result.GetValue(json) && result.GetResult(format) is { Implicit: false })
                result.AddError("scan: --json and --format cannot be used together");
        });
        return command;
    }

    /// <summary>At most <paramref name="limit"/> items of a scan, without the reserved keys.</summary>
    public static IAsyncEnumerable<ScanItem> ItemsAsync(
        RecoverKvClient client, ScanOptions options, long limit, CancellationToken cancellation)
    {
        // The nodes would count reserved keys toward the limit.
        if (limit < long.MaxValue && ReservedKeys.In(options.Range) is null) options = options with { Limit = limit };
        return ReservedKeys.LeaveOut(client.ScanAsync(options, cancellation), limit);
    }

    private static async Task<long> CountAsync(
        RecoverKvClient client, ScanOptions options, CancellationToken cancellation)
    {
        var query = new RangeQuery { Range = options.Range, Revision = options.Revision, CountOnly = true };
        var all = await client.RangeAsync(query, options.Consistency, cancellation);
        if (ReservedKeys.In(options.Range) is not { } reserved) return all.Count;
        query = query with { Range = reserved, Revision = all.Revision };
        return all.Count - (await client.RangeAsync(query, options.Consistency, cancellation)).Count;
    }

    /// <param name="terminal">Where it goes.</param>
    /// <param name="items">What is printed.</param>
    /// <param name="format">Null for keys only.</param>
    /// <param name="form">The form of keys and values.</param>
    /// <param name="isJson">Whether keys alone are printed as JSON.</param>
    /// <param name="includeLeased">Whether to print keys with a lease that the format cannot show.</param>
    private static async Task<int> PrintAsync(
        Terminal terminal, IAsyncEnumerable<ScanItem> items, RecordFormat? format, ByteForm form, bool isJson,
        bool includeLeased)
    {
        // What a terminal shows is not loaded.
        var hidesLeases = format is not NdjsonFormat && (includeLeased || terminal.OutputIsTerminal);
        var encoder = format is null ? null : new DumpEncoder(format, "-");
        var hasLeases = false;
        string? Write(ScanItem item, IBufferWriter<byte> output)
        {
            var key = form.Print(item.Key.Bytes.Span);
            var lease = hidesLeases || encoder is null ? 0 : item.Numbers.Lease;
            hasLeases |= lease != 0;
            if (encoder is not null) return encoder.Write(key, form.Print(item.Value.Span), output, lease);
            if (isJson)
            {
                JsonOutput.Write(output, json => json.WriteBytes("key", item.Key.Bytes, form));
                return null;
            }

            if (key.Contains((byte)'\n')) return "contains a newline; use --hex";
            output.Write(key);
            output.Write("\n"u8);
            return null;
        }

        var writer = new RecordWriter(terminal, terminal.Output, Write);
        await writer.WriteAsync(items);
        var isMisread = !terminal.OutputIsTerminal && encoder?.Check() == ReadBack.Changed;
        if (isMisread) encoder!.Report(ReadBack.Changed, terminal.Error);
        if (writer.Refused == 0) return isMisread ? ExitCode.Usage : ExitCode.Done;
        terminal.Error.WriteLine(
            $"recoverkv: left out {writer.Refused} of {writer.Refused + writer.Written} keys; use "
            + (format is null ? "--hex" : hasLeases ? "--include-leased or --format ndjson" : "--format ndjson"));
        return ExitCode.Usage;
    }
}
