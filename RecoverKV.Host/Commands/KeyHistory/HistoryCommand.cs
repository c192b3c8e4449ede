using System.CommandLine;
using System.CommandLine.Invocation;
using System.Runtime.CompilerServices;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary><c>history KEY [--prefix] [--diff] [--since TIME] [--by USER] [--limit N] [--before N|--revision N]
/// [--from URL]</c></summary>
internal sealed class HistoryCommand
{
    private const int PageEntries = 4096, DiffedKeys = 20;

    private readonly Option<bool> _diff = Arguments.Flag(
        "--diff", $"Show how the values changed. Without --revision, this covers {DiffedKeys} keys of each revision.");

    private readonly Option<string?> _since = Arguments.Text(
        "--since", "TIME", "Print only the revisions from this time on: a time with its zone, or an age such as 10m.");

    private readonly Option<string?> _by = Arguments.Text(
        "--by", "USER", "Print only the revisions of this user, or of (anonymous), (cluster) or (unknown).");

    private readonly Option<int> _limit = Arguments.Number(
        "--limit", 50, 0, 1_000_000_000, "Print at most N revisions; a folded run counts as one. 0 means no limit.");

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
            var query = QueryOf(parsed);
            return (client, cancellation) => FromClusterAsync(parsed, client.History, query, cancellation);
        });
        _keys = new HistoryArguments(context, _command, _diff, _since, _by, _limit, _before, _revision);
        var fromCluster = (AsynchronousCommandLineAction)_command.Action!;
        _command.SetAction((parsed, cancellation) => _keys.Url(parsed) is null
            ? fromCluster.InvokeAsync(parsed, cancellation)
            : FromArchiveAsync(parsed, QueryOf(parsed), cancellation));
    }

    public static Command Create(CommandContext context) => new HistoryCommand(context)._command;

    private Query QueryOf(ParseResult parsed)
    {
        if (parsed.GetValue(_revision) != 0 && parsed.GetValue(_before) != 0)
            throw new UsageException("--revision and --before cannot be used together");
        // One entry more than the limit shows whether there are older ones.
        var limit = parsed.GetValue(_limit) is > 0 and var most ? most + 1 : int.MaxValue;
        return new Query(
            new HistoryOptions { Range = _keys.RangeOf(parsed), Before = parsed.GetValue(_before), Limit = limit },
            parsed.GetValue(_since) is { } since ? PastedTime.Parse(since, DateTimeOffset.UtcNow, _since.Name) : null,
            parsed.GetValue(_by),
            Folds: _terminal.OutputIsTerminal && !JsonOutput.IsRequested(parsed) && !parsed.GetValue(_diff));
    }

    private async Task<int> FromClusterAsync(
        ParseResult parsed, HistoryReader reader, Query query, CancellationToken cancellation)
    {
        var printed = await PrintAsync(
            parsed, query,
            options => parsed.GetValue(_revision) != 0 ? OneAsync(parsed, reader, options.Range) : ListAsync(options),
            null, cancellation);
        var window = await reader.WindowAsync(query.Options.Range, cancellation);
        return Finish(parsed, printed, "the key history", window);

        async IAsyncEnumerable<HistoryLine> ListAsync(HistoryOptions options)
        {
            for (var next = options with { Limit = Math.Min(options.Limit, PageEntries) }; ;)
            {
                var page = await reader.ListAsync(next, cancellation);
                foreach (var entry in page.Entries)
                    yield return new(entry, ChangesOf(parsed, reader, options.Range, entry.Revision)
                        .Take(ShownKeys(parsed)));
                if (!page.More) break;
                next = next with { Before = page.Entries[^1].Revision, Limit = Math.Min(8 * next.Limit, PageEntries) };
            }
        }
    }

    private Task<int> FromArchiveAsync(ParseResult parsed, Query query, CancellationToken cancellation) =>
        _keys.UseArchiveAsync(parsed, null, async (archive, inventory) =>
        {
            using var progress = new StepProgress(_terminal);
            var history = new ArchiveHistory(archive, inventory, progress.Show, progress.Warn);
            var one = parsed.GetValue(_revision) is not 0 and var revision
                ? await history.OpenAsync(revision, cancellation)
                : null;
            // Each page is a replay, so it is as large as possible if the limit does not count revisions.
            if (query.Folds || query.By is not null)
                query = query with { Options = query.Options with { Limit = int.MaxValue } };
            var printed = await PrintAsync(
                parsed, query,
                options => one is not null
                    ? OneAsync(parsed, one, options.Range)
                    : history.ListAsync(options, ShownKeys(parsed), cancellation)
                        .Select(item => new HistoryLine(item.Entry, item.Changes.ToAsyncEnumerable())),
                progress, cancellation);
            var (start, end) = (inventory.Snapshots[0].End, inventory.Newest);
            progress.Report($"the archive ends at {end}");
            var time = DateTimeOffset.FromUnixTimeMilliseconds(start.Time);
            return Finish(parsed, printed, "the archive", new([], false, end.Revision, start.Revision, time));
        }, cancellation);

    private int ShownKeys(ParseResult parsed) => parsed.GetValue(_diff) ? DiffedKeys : 0;

    // The enumeration supplies the cancellation token.
    private IAsyncEnumerable<KeyChange> ChangesOf(
        ParseResult parsed, HistoryReader reader, KeyRange range, long revision) =>
        reader.ChangesAsync(range, revision - 1, revision, !parsed.GetValue(_diff), CancellationToken.None);

    private async IAsyncEnumerable<HistoryLine> OneAsync(
        ParseResult parsed, HistoryReader reader, KeyRange range,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var revision = parsed.GetValue(_revision);
        // Unlike a listing, this fails for a revision that is compacted or in the future.
        if (!await ChangesOf(parsed, reader, range, revision).AnyAsync(cancellation)) yield break;
        var options = new HistoryOptions { Range = range, Before = revision + 1, Limit = 1 };
        foreach (var entry in (await reader.ListAsync(options, cancellation)).Entries)
            yield return new(entry, ChangesOf(parsed, reader, range, revision));
    }

    private async Task<Printed> PrintAsync(
        ParseResult parsed, Query query, Func<HistoryOptions, IAsyncEnumerable<HistoryLine>> list,
        StepProgress? progress, CancellationToken cancellation)
    {
        var text = new HistoryText(_terminal, parsed, _keys.Key.FormOf(parsed), parsed.GetValue(_diff));
        long count = 0, last = 0;
        await foreach (var line in query.Select(list(query.Options)).WithCancellation(cancellation))
        {
            if (count > 0 && count == parsed.GetValue(_limit)) return new(last, More: true);
            progress?.Clear();
            await text.PrintAsync(line, cancellation);
            (count, last) = (count + 1, line.Entry.Revision);
        }

        if (count > 0 || query.Options.Range.Single is not { } key) return new(last);
        try
        {
            var prefix = list(query.Options with { Range = KeyRange.Prefix(key) });
            return new(0, NeedsPrefix: await (query with { Folds = false }).Select(prefix).AnyAsync(cancellation));
        }
        catch (RecoverKvException)
        {
            // It is only a hint, and the user may not be allowed to read the prefix.
            return new(0);
        }
    }

    private int Finish(ParseResult parsed, Printed printed, string source, HistoryResult window)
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
        if (printed.NeedsPrefix)
            _terminal.Error.WriteLine($"{Failures.Prefix}keys that start with this key have changes; add --prefix");
        return printed.Last == 0 ? ExitCode.Negative : ExitCode.Done;
    }

    // The last revision that was printed, or 0.
    private sealed record Printed(long Last, bool More = false, bool NeedsPrefix = false);

    private sealed record Query(HistoryOptions Options, DateTimeOffset? Since, string? By, bool Folds)
    {
        // Runs are found before the other authors are left out, so that none spans their revisions.
        public IAsyncEnumerable<HistoryLine> Select(IAsyncEnumerable<HistoryLine> all)
        {
            var recent = all.TakeWhile(line => !(line.Entry.Time?.ToUnixTimeSeconds() < Since?.ToUnixTimeSeconds()));
            return (Folds ? HistoryRun.FoldAsync(recent) : recent)
                .Where(line => By is null || By == line.Entry.User || By == HistoryText.UserOf(line.Entry));
        }
    }
}
