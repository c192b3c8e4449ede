using System.Buffers;
using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Options;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Commands;

/// <summary>The options with which <c>get</c> reads many keys. Their names and output are those of
/// <c>etcdctl get</c>.</summary>
internal sealed class GetRange
{
    private readonly Option<bool> _prefix = Arguments.Flag(
        "--prefix", "Print all keys that start with KEY, each followed by its value on the next line.");

    private readonly Option<bool> _fromKey = Arguments.Flag("--from-key", "Like --prefix, for all keys from KEY on.");
    private readonly Option<long> _limit = Arguments.Limit("For a range, print at most N keys; 0 means no limit.");
    private readonly Option<bool> _keysOnly = Arguments.Flag("--keys-only", "For a range, print only the keys.");

    private readonly Option<bool> _valuesOnly = Arguments.Flag(
        "--print-value-only", "For a range, print only the values.");

    private readonly Option<bool> _mixed = Arguments.MixedRevisions();

    /// <summary>Adds the options to the command.</summary>
    public GetRange(Command command)
    {
        command.With(_prefix, _fromKey, _limit, _keysOnly, _valuesOnly, _mixed);
    }

    /// <summary>Whether a range is read, instead of one key.</summary>
    /// <exception cref="UsageException">The options contradict each other.</exception>
    public bool IsRequested(ParseResult parsed)
    {
        var (prefix, fromKey) = (parsed.GetValue(_prefix), parsed.GetValue(_fromKey));
        if (prefix && fromKey) throw new UsageException("--prefix and --from-key cannot be used together");
        if (parsed.GetValue(_keysOnly) && parsed.GetValue(_valuesOnly))
            throw new UsageException("--keys-only and --print-value-only cannot be used together");
        if (prefix || fromKey || AllKeys.IsGiven(parsed)) return true;
        return parsed.GetValue(_keysOnly) || parsed.GetResult(_limit) is { Implicit: false }
            ? throw new UsageException("--keys-only and --limit require --prefix or --from-key")
            : false;
    }

    /// <summary>The call that prints the range that starts at a key.</summary>
    public StoreCall Read(Terminal terminal, ParseResult parsed, Key key, ByteForm form, ScanOptions options)
    {
        var range = parsed.GetValue(_prefix) ? KeyRange.Prefix(key) : KeyRange.Between(key, null);
        var limit = parsed.GetValue(_limit) is > 0 and var given ? given : long.MaxValue;
        var (keys, values) = (!parsed.GetValue(_valuesOnly), !parsed.GetValue(_keysOnly));
        var isJson = JsonOutput.IsRequested(parsed);
        options = options with { Range = range, AllowMixedRevisions = parsed.GetValue(_mixed) };
        return async (client, cancellation) =>
        {
            await new RecordWriter(terminal, terminal.Output, Write)
                .WriteAsync(ScanCommand.ItemsAsync(client, options, limit, cancellation));
            return ExitCode.Done;
        };

        string? Write(ScanItem item, IBufferWriter<byte> output)
        {
            if (isJson)
            {
                JsonOutput.Write(output, json =>
                {
                    if (keys) json.WriteBytes("key", item.Key.Bytes, form);
                    if (values) json.WriteBytes("value", item.Value, form);
                    if (keys && values && item.Numbers.Lease != 0) json.WriteNumber("lease", item.Numbers.Lease);
                });
                return null;
            }

            if (keys) WriteLine(item.Key.Bytes.Span, output);
            if (values) WriteLine(item.Value.Span, output);
            return null;
        }

        void WriteLine(ReadOnlySpan<byte> bytes, IBufferWriter<byte> output)
        {
            output.Write(VersionOutput.AsLine(terminal, bytes, form));
            output.Write("\n"u8);
        }
    }
}
