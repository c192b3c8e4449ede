using System.Text.Json.Nodes;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Records;
using RecoverKV.Server;

namespace RecoverKV.Host.Loading;

/// <summary>One run of <c>dump</c>: writes the records to a stream, and reports the result.</summary>
/// <param name="terminal">Where it prints.</param>
/// <param name="name">The name of the file.</param>
/// <param name="format">The format.</param>
internal sealed class DumpRun(Terminal terminal, string name, RecordFormat format)
{
    private readonly DumpEncoder _encoder = new(format, name);
    private long _written;
    private long _refused;
    private long _leased;

    /// <summary>Whether to write keys that have a lease. A dump cannot hold the lease, so loading makes them
    /// permanent, and the key of a lock would block that lock forever.</summary>
    public bool IncludeLeased { get; init; }

    /// <summary>Whether to print the result as JSON.</summary>
    public bool Json { get; init; }

    /// <summary>Whether a file name stands for standard output.</summary>
    public static bool IsStandardOutput(string name) => name is "-" or "/dev/stdout";

    /// <summary>Writes the items of users, with a progress line unless they go to the same terminal.</summary>
    public async Task WriteAsync(IAsyncEnumerable<ScanItem> items, Stream output)
    {
        var progress = new LoadProgress(
            terminal.Error, terminal.ErrorIsTerminal && !(IsStandardOutput(name) && terminal.OutputIsTerminal));
        var writer = new RecordWriter(
            terminal, output,
            (item, buffer) => _encoder.Write(item.Key.Bytes.Span, item.Value.Span, buffer, item.Numbers.Lease))
        {
            Report = progress.WriteLine,
        };
        (_written, _refused) = await progress.ShowAsync(null, () => 0, () => writer.Written, async () =>
        {
            await writer.WriteAsync(SelectAsync(items));
            return (writer.Written, writer.Refused);
        });
    }

    /// <summary>Prints the result, and returns the exit code.</summary>
    public int Report()
    {
        var needsLiteral = _encoder.NeedsLiteral();
        if (Json)
        {
            (IsStandardOutput(name) ? terminal.Error : terminal.Out).WriteLine(new JsonObject
            {
                ["dumped"] = _written,
                ["unrepresentable"] = _refused,
                ["leased"] = _leased,
                ["leasedIncluded"] = IncludeLeased,
                ["format"] = format.Name,
                ["needsLiteral"] = needsLiteral,
            }.ToJsonString());
        }
        else
        {
            PrintText(needsLiteral);
        }

        return _refused == 0 ? ExitCode.Done : ExitCode.Usage;
    }

    private void PrintText(bool needsLiteral)
    {
        var leased = $"{_leased} {(_leased == 1 ? "key" : "keys")} with a lease or TTL";
        if (_leased > 0)
        {
            terminal.Error.WriteLine(IncludeLeased
                ? $"included {leased}; `load` makes such keys permanent, including those of locks"
                : $"left out {leased}, which `load` would make permanent; use --include-leased to keep such keys");
        }

        if (needsLiteral)
        {
            var formatOption = _encoder.NeedsFormat ? $" --format {format.Name}" : "";
            terminal.Error.WriteLine(
                $"read this dump with `load --literal{formatOption}`: without that option, some of its data would be "
                + "taken for a line ending, a header or the like");
        }

        terminal.Error.WriteLine(_refused == 0
            ? $"dumped {_written}"
            : $"dumped {_written}, left out {_refused} that {format.Name} cannot represent; use --format ndjson");
    }

    private async IAsyncEnumerable<ScanItem> SelectAsync(IAsyncEnumerable<ScanItem> items)
    {
        await foreach (var item in items)
        {
            if (ReservedKeys.Holds(item.Key)) continue;
            if (item.Numbers.Lease != 0) _leased++;
            if (item.Numbers.Lease == 0 || IncludeLeased) yield return item;
        }
    }
}
