using System.CommandLine;
using System.CommandLine.Invocation;
using System.Runtime.CompilerServices;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary><c>history KEY [--prefix] [--diff] [--limit N] [--before N|--revision N] [--from URL]</c></summary>
internal sealed class HistoryCommand
{
    private const int PageEntries = 4096, DiffedKeys = 20;

    private readonly Option<bool> _diff = Arguments.Flag(
        "--diff", $"Show how the values changed. Without --revision, this covers {DiffedKeys} keys of each revision.");

    private readonly Option<int> _limit =
        Arguments.Number("--limit", 50, 0, 1_000_000_000, "Print at most N revisions; 0 means no limit.");

    private readonly Option<long> _before = Arguments.Revision("--before", "Print only the revisions before this one.");
    private readonly Option<long> _revision = Arguments.Revision("Print only this revision, with each of its keys.");
    private readonly Terminal _terminal;
    private readonly Command _command;
    private readonly HistoryArguments _keys;

    private HistoryCommand(CommandContext context)
    {
        _terminal = context.Terminal;
        _command = context.NewCommand("history", "Show who changed a key or a prefix, and when", parsed =>
        {
            var options = OptionsOf(parsed);
            return (client, cancellation) => FromClusterAsync(parsed, client.History, options, cancellation);
        });
        _keys = new HistoryArguments(context, _command, _diff, _limit, _before, _revision);
        var fromCluster = (AsynchronousCommandLineAction)_command.Action!;
        _command.SetAction((parsed, cancellation) => _keys.Url(parsed) is null
            ? fromCluster.InvokeAsync(parsed, cancellation)
            : FromArchiveAsync(parsed, OptionsOf(parsed), cancellation));
    }

    public static Command Create(CommandContext context) => new HistoryCommand(context)._command;

    // One entry more than the limit shows whether there are older ones.
    private HistoryOptions OptionsOf(ParseResult parsed) =>
        parsed.GetValue(_revision) != 0 && parsed.GetValue(_before) != 0
            ? throw new UsageException("--revision and --before cannot be used together")
            : new HistoryOptions
            {
                Range = _keys.RangeOf(parsed),
                Before = parsed.GetValue(_before),
                Limit = parsed.GetValue(_limit) is > 0 and var limit ? limit + 1 : int.MaxValue,
            };

    private async Task<int> FromClusterAsync(
        ParseResult parsed, HistoryReader reader, HistoryOptions options, CancellationToken cancellation)
    {
        var listed = parsed.GetValue(_revision) != 0 ? OneAsync(parsed, reader, cancellation) : ListAsync();
        var printed = await PrintAsync(parsed, listed, null, cancellation);
        var window = await reader.WindowAsync(options.Range, cancellation);
        return Finish(parsed, printed, "the key history", window);

        async IAsyncEnumerable<Listed> ListAsync()
        {
            for (var next = options with { Limit = Math.Min(options.Limit, PageEntries) }; ;)
            {
                var page = await reader.ListAsync(next, cancellation);
                foreach (var entry in page.Entries)
                    yield return new(entry, ChangesOf(parsed, reader, entry.Revision).Take(ShownKeys(parsed)));
                if (!page.More) break;
                next = next with { Before = page.Entries[^1].Revision };
            }
        }
    }

    private Task<int> FromArchiveAsync(ParseResult parsed, HistoryOptions options, CancellationToken cancellation) =>
        _keys.UseArchiveAsync(parsed, null, async (archive, inventory) =>
        {
            using var progress = new StepProgress(_terminal);
            var history = new ArchiveHistory(archive, inventory, progress.Show, progress.Warn);
            var items = parsed.GetValue(_revision) is not 0 and var revision
                ? OneAsync(parsed, await history.OpenAsync(revision, cancellation))
                : history.ListAsync(options, ShownKeys(parsed), cancellation)
                    .Select(item => new Listed(item.Entry, item.Changes.ToAsyncEnumerable()));
            var printed = await PrintAsync(parsed, items, progress, cancellation);
            var (start, end) = (inventory.Snapshots[0].End, inventory.Newest);
            progress.Report($"the archive ends at {end}");
            var time = DateTimeOffset.FromUnixTimeMilliseconds(start.Time);
            return Finish(parsed, printed, "the archive", new([], false, end.Revision, start.Revision, time));
        }, cancellation);

    private int ShownKeys(ParseResult parsed) => parsed.GetValue(_diff) ? DiffedKeys : 0;

    // The enumeration supplies the cancellation token.
    private IAsyncEnumerable<KeyChange> ChangesOf(ParseResult parsed, HistoryReader reader, long revision) => reader
        .ChangesAsync(_keys.RangeOf(parsed), revision - 1, revision, !parsed.GetValue(_diff), CancellationToken.None);

    private async IAsyncEnumerable<Listed> OneAsync(
        ParseResult parsed, HistoryReader reader, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var revision = parsed.GetValue(_revision);
        // Unlike a listing, this fails for a revision that is compacted or in the future.
        if (!await ChangesOf(parsed, reader, revision).AnyAsync(cancellation)) yield break;
        var options = new HistoryOptions { Range = _keys.RangeOf(parsed), Before = revision + 1, Limit = 1 };
        foreach (var entry in (await reader.ListAsync(options, cancellation)).Entries)
            yield return new(entry, ChangesOf(parsed, reader, revision));
    }

    // Returns the last revision that it has printed, or 0.
    private async Task<(long Last, bool More)> PrintAsync(
        ParseResult parsed, IAsyncEnumerable<Listed> items, StepProgress? progress, CancellationToken cancellation)
    {
        var text = new HistoryText(_terminal, parsed, _keys.Key.FormOf(parsed), parsed.GetValue(_diff));
        long count = 0, last = 0;
        await foreach (var (entry, changes) in items.WithCancellation(cancellation))
        {
            if (count > 0 && count == parsed.GetValue(_limit)) return (last, true);
            progress?.Clear();
            await text.PrintAsync(entry, changes, cancellation);
            (count, last) = (count + 1, entry.Revision);
        }

        return (last, false);
    }

    private int Finish(ParseResult parsed, (long Last, bool More) printed, string source, HistoryResult window)
    {
        var time = HistoryText.Show(window.OldestTime);
        JsonOutput.Print(_terminal, parsed, null, json =>
        {
            json.WriteNumber("oldestRevision", window.OldestRevision);
            json.WriteString("oldestTime", time);
            json.WriteNumber("newestRevision", window.Revision);
            json.WriteBoolean("more", printed.More);
        });
        var reach = window.OldestRevision <= 1
            ? "reaches back to the first write"
            : $"has the changes after revision {window.OldestRevision} ({time ?? "time unknown"})";
        _terminal.Error.WriteLine(
            $"{Failures.Prefix}{(printed.Last == 0 ? "found no changes; " : "")}{source} {reach}"
            + (printed.More ? $"; continue with --before {printed.Last}" : ""));
        return printed.Last == 0 ? ExitCode.Negative : ExitCode.Done;
    }

    private sealed record Listed(HistoryEntry Entry, IAsyncEnumerable<KeyChange> Changes);
}
