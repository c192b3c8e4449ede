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

    /// <summary>Whether to write keys that have a lease. <c>load</c> cannot restore the lease, and a permanent
    /// key of a lock would block that lock forever.</summary>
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
        var readBack = _encoder.Check();
        if (Json)
        {
            (IsStandardOutput(name) ? terminal.Error : terminal.Out).WriteLine(new JsonObject
            {
                ["dumped"] = _written,
                ["unrepresentable"] = _refused,
                ["leased"] = _leased,
                ["leasedIncluded"] = IncludeLeased,
                ["format"] = format.Name,
                ["needsLiteral"] = readBack != ReadBack.Exact,
            }.ToJsonString());
        }
        else
        {
            PrintText(readBack);
        }

        return _refused == 0 && readBack != ReadBack.Changed ? ExitCode.Done : ExitCode.Usage;
    }

    private void PrintText(ReadBack readBack)
    {
        var leased = $"{_leased} {(_leased == 1 ? "key" : "keys")} with a lease or TTL";
        if (_leased > 0)
        {
            terminal.Error.WriteLine(IncludeLeased
                ? $"included {leased}; `load` refuses such keys without --include-leased"
                : $"left out {leased}, which `load` cannot restore; --include-leased exports such keys as ndjson");
        }

        _encoder.Report(readBack, terminal.Error);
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
