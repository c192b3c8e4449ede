using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Records;
using RecoverKV.Host.Records.Detection;
using RecoverKV.Server;
using RecoverKV.Server.Common;

namespace RecoverKV.Host.Sources;

/// <summary>The keys and values that a file or a directory wants below a prefix. A <see cref="UsageException"/> names
/// the file and the line that is wrong.</summary>
/// <param name="name">The file or the directory.</param>
/// <param name="typed">The prefix, as the user has typed it.</param>
/// <param name="given">What the keys of the source begin with in its place; null to detect that.</param>
/// <param name="view">Has the cluster's limits.</param>
/// <param name="warn">Prints one line.</param>
internal sealed class KeySource(string name, string typed, string? given, ClusterView view, Action<string> warn)
    : IDisposable
{
    private readonly SortedRecords _records = new();
    private Key? _own = given is null ? (Key?)null : Terminated(given);
    private long _all, _below;
    private SettingsParser? _nested;

    // A .env file or a directory, in whose names __ separates the sections.
    private bool _isFlat;

    public Key Prefix { get; } = Terminated(typed);

    public long Count => _own?.Length > 0 ? _below : _all;

    /// <summary>Whether it has an application's settings, and not the exact keys of a table or a dump.</summary>
    public bool IsSettings => _isFlat || _nested is not null;

    /// <summary>The whole keys of its values and arrays; null unless it is JSON or YAML.</summary>
    public IEnumerable<Key>? ValuesAndArrays =>
        _nested?.ValuesAndArrays.Select(key => WholeKey(key)).OfType<Key>();

    public async Task ReadAsync(Func<Stream> open, InputOptions options, CancellationToken cancellation)
    {
        try
        {
            if (name != "-") DirectorySource.RequireInside(name);
            if (name != "-" && Directory.Exists(name))
            {
                foreach (var record in new DirectorySource(name, view.MaxValueBytes, warn).Read()) Add(record, 0);
                (_own, _isFlat) = (_own ?? "", true);
                return;
            }

            await using var stream = open();
            var maxBytes = SettingsParser.MaxBytes + RecordReader.MaxRecordBytes(view.MaxKeyBytes + view.MaxValueBytes);
            var input = await RecordInput.OpenAsync(stream, options, maxBytes, Timeout.InfiniteTimeSpan, cancellation);
            foreach (var note in input.Notes) warn(note);
            if (options.Format is "json") warn("--format json keeps nested values as text; see --format settings");
            (_nested, _isFlat) = (input.Settings, input.Format is "env");
            if (_nested is not null) _own ??= "";
            await ReadAsync(input, cancellation);
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
        {
            throw Refusal(e.Message);
        }
    }

    /// <summary>The records with their whole keys, in ascending order of the keys as they are written. Of two for
    /// one key, the later one counts.</summary>
    public IEnumerable<KeyValue> Records()
    {
        var (own, skipped, repeated) = (_own!.Value, 0L, 0L);
        KeyValue? previous = null;
        Key previousWritten = default;
        foreach (var (written, value, line) in _records.Read())
        {
            if (WholeKey(written) is not { } key)
            {
                skipped++;
                continue;
            }

            var problem = ReservedKeys.Holds(key) ? "the key is reserved" : Limits.Broken(key, view)?.Message;
            if (problem is not null) throw Refusal($"{(line > 0 ? $"line {line}" : KeyText.Of(written))}: {problem}");
            if (previous is not null && previousWritten != written) yield return previous;
            else if (previous is not null && repeated++ == 0)
                warn($"line {line} sets {KeyText.Of(written)} again; the last value of a key counts");
            (previous, previousWritten) = (new KeyValue(key, value, 0, 0, 0, 0, 0), written);
        }

        if (previous is not null) yield return previous;
        if (skipped > 0) warn($"left out {skipped} of the source's keys, which do not begin with {KeyText.Of(own)}");
    }

    public void Dispose() => _records.Dispose();

    public UsageException Refusal(string what) =>
        new($"{(name == "-" ? "standard input" : name)}: {what.TrimEnd('.')}; nothing was changed");

    // The configuration provider has the same rule.
    private static Key Terminated(string prefix) => prefix is "" or [.., '/' or ':'] ? prefix : $"{prefix}/";

    // Null if the source prefix leaves the key out.
    private Key? WholeKey(Key written)
    {
        var own = _own!.Value;
        if (!written.Bytes.Span.StartsWith(own.Bytes.Span)) return null;
        if (own == Prefix && !_isFlat) return written;
        var rest = written.Bytes.Span[own.Length..];
        if (_isFlat) rest = Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(rest).Replace("__", "/"));
        return new Key((byte[])[.. Prefix.Bytes.Span, .. rest]);
    }

    // A dump has whole keys, and a file that a person writes usually has relative ones. The dump of "app" also has the
    // keys of "app2".
    private async Task ReadAsync(RecordInput input, CancellationToken cancellation)
    {
        Key start = typed, previous = default;
        var (reader, other, mayBeDump) = (input.Reader, 0L, input.Format is "tsv" or "csv" or "ndjson");
        await foreach (var (line, record, error, _) in reader.ReadAsync(cancellation))
        {
            if ((error ?? Limits.Broken(record.Value.AsMemory(), view)?.Message) is { } problem)
                throw new UsageException($"line {line}: {problem}");
            mayBeDump &= record.Key.AsSpan().StartsWith(start.Bytes.Span) && previous < record.Key;
            previous = record.Key;
            if (!Add(record, line) && other == 0) other = line;
        }

        if (reader.Leased > 0) warn($"left out {reader.Leased} of the source's keys, which have a lease or session");
        // Either whole and relative keys are mixed, or a dump has only keys beside the prefix.
        if (_own is null && other > 0 && (_below > 0) != mayBeDump)
            throw new UsageException(
                $"line {other}: the key does not begin with {KeyText.Of(Prefix)}, but the file may have whole keys; "
                + "add --source-prefix with that prefix, or with '' if all keys are relative to it");
        _own ??= _below > 0 ? Prefix : "";
    }

    // Returns whether the key is below the prefix.
    private bool Add(Record record, long line)
    {
        _records.Add(new Key(record.Key), record.Value, line);
        var isBelow = record.Key.AsSpan().StartsWith((_own ?? Prefix).Bytes.Span);
        (_all, _below) = (_all + 1, _below + (isBelow ? 1 : 0));
        return isBelow;
    }
}
