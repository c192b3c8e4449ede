using System.CommandLine;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary>Prints a history. Text is escaped in a pipe too, so that no key, value or name can forge a line.</summary>
internal sealed class HistoryText(Terminal terminal, ParseResult parsed, ByteForm form, bool showsDiff)
{
    public static string Keys(long count) => count == 1 ? "1 key" : FormattableString.Invariant($"{count:N0} keys");

    public static string Show(Key key, ByteForm form) => Printable.Escape(form.Print(key.Bytes.Span));

    public static string? Show(DateTimeOffset? time) => time is { } known ? ChangeSummary.Show(known) : null;

    /// <summary>The author of a revision, as its line shows it.</summary>
    public static string UserOf(HistoryEntry entry) =>
        entry.User is { } name ? Quoted(Printable.Escape(name)) : $"({AuthorOf(entry)})";

    /// <summary>Prints a run, or a revision and those of its changes that are given.</summary>
    public async Task PrintAsync(HistoryLine listed, CancellationToken cancellation)
    {
        var (entry, changes, run) = listed;
        var (total, shown) = (entry.Created + entry.Changed + entry.Deleted, 0L);
        var (cause, removed) = entry.Cause switch
        {
            ChangeCause.Request => ("request", "deleted"),
            ChangeCause.LeaseExpired => ("expiry", "expired"),
            ChangeCause.LeaseRevoked => ("revocation", "revoked"),
            _ => ("unknown", "deleted or expired"),
        };
        (string Verb, long Count)[] all =
            [("created", entry.Created), ("changed", entry.Changed), (removed, entry.Deleted)];
        var (parts, key) = (all.Where(part => part.Count > 0), Quoted(Show(entry.FirstKey, form)));
        var (revisions, what) = run is null
            ? ($"{entry.Revision}",
                string.Join(", ", parts.Select(part => $"{part.Verb} {(total == 1 ? key : Keys(part.Count))}")))
            : ($"{entry.Revision}..{run.Last}", Describe(run, key, parts));
        var line = $"{revisions,-6}  {Show(entry.Time) ?? "(unknown)",-20}  {UserOf(entry),-11}  {what}";
        JsonOutput.Print(terminal, parsed, line, json =>
        {
            json.WriteNumber("revision", entry.Revision);
            json.WriteString("time", Show(entry.Time));
            json.WriteString("user", entry.User);
            json.WriteString("author", AuthorOf(entry));
            json.WriteString("cause", cause);
            json.WriteNumber("created", entry.Created);
            json.WriteNumber("changed", entry.Changed);
            json.WriteNumber("deleted", entry.Deleted);
            json.WriteBytes("firstKey", entry.FirstKey.Bytes, form);
        });
        await foreach (var change in changes.WithCancellation(cancellation))
        {
            Print(entry.Revision, change, isNamed: total == 1);
            shown++;
        }

        if (shown > 0 && shown < total && !JsonOutput.IsRequested(parsed))
            terminal.Out.WriteLine($"  ... and {Keys(total - shown)}; --revision {entry.Revision} shows all");
    }

    private static string AuthorOf(HistoryEntry entry) => entry.Author switch
    {
        ChangeAuthor.User => "user",
        ChangeAuthor.NoLogin => "anonymous",
        ChangeAuthor.Node => "cluster",
        _ => "unknown",
    };

    private static string Describe(HistoryRun run, string key, IEnumerable<(string Verb, long Count)> parts) =>
        FormattableString.Invariant($"{run.Revisions:N0} revisions in {Math.Max(run.Duration.TotalSeconds, 1):N0} s ")
        + $"of {key}{(run.HasOtherKeys ? " and other keys" : "")}: "
        + string.Join(", ", parts.Select(part => FormattableString.Invariant($"{part.Count:N0} {part.Verb}")));

    private static string LeaseOf(KeyValue item) =>
        item.Lease switch { 0 => "no lease or TTL", < 0 => "a TTL", var id => $"lease {id}" };

    // A user may be named "(cluster)", and a key "2 keys".
    private static string Quoted(string text) => text.Any(c => char.IsWhiteSpace(c) || c is '(' or '"')
        ? $"\"{text.Replace("\"", "\\\"", StringComparison.Ordinal)}\""
        : text;

    private void Print(long revision, KeyChange change, bool isNamed)
    {
        var (key, before, after) = change;
        var kind = before is null ? "created" : after is null ? "deleted" : "changed";
        JsonOutput.Print(terminal, parsed, isNamed ? null : $"  {kind} {Quoted(Show(key, form))}", json =>
        {
            json.WriteNumber("revision", revision);
            json.WriteString("change", kind);
            json.WriteBytes("key", key.Bytes, form);
            if (showsDiff && before is not null) json.WriteBytes("previous", before.Value, form);
            if (showsDiff && after is not null) json.WriteBytes("value", after.Value, form);
            if (showsDiff && before is { Lease: not 0 }) json.WriteNumber("previousLease", before.Lease);
            if (showsDiff && after is { Lease: not 0 }) json.WriteNumber("lease", after.Lease);
        });
        if (!showsDiff || JsonOutput.IsRequested(parsed)) return;
        var lines = TextDiff.Of(Value(before), Value(after)) ??
        [
            new(DiffKind.Skipped, $"binary, from {Value(before).Length} to {Value(after).Length} bytes; use --hex"),
        ];
        if (before is { Lease: not 0 } || after is { Lease: not 0 })
        {
            string?[] sides =
                [before is null ? null : $"had {LeaseOf(before)}", after is null ? null : $"has {LeaseOf(after)}"];
            lines = [new(DiffKind.Skipped, string.Join(", ", sides.OfType<string>())), .. lines];
        }

        Print(terminal, lines);
    }

    /// <summary>Prints the lines of a diff, indented.</summary>
    public static void Print(Terminal terminal, IReadOnlyList<DiffLine> lines)
    {
        foreach (var (each, text) in lines)
        {
            var sign = each switch { DiffKind.Added => '+', DiffKind.Removed => '-', DiffKind.Same => ' ', _ => '@' };
            terminal.Output.Write(
                Printable.Escape(Encoding.UTF8.GetBytes($"    {sign} {text}\n"), keepLayout: true));
        }

        terminal.Output.Flush();
    }

    private ReadOnlySpan<byte> Value(KeyValue? item) => item is null ? [] : form.Print(item.Value.Span);
}
