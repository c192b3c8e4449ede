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
/// <param name="view">Has the cluster's limits.</param>
/// <param name="warn">Prints one line.</param>
internal sealed class KeySource(string name, string typed, ClusterView view, Action<string> warn) : IDisposable
{
    private readonly SortedRecords _records = new();

    /// <summary>It ends with a separator, as that of the configuration provider does.</summary>
    public Key Prefix { get; } = typed is "" or [.., '/' or ':'] ? typed : $"{typed}/";

    /// <summary>What the keys of the source begin with in place of <see cref="Prefix"/>; null to detect it.</summary>
    public Key? OwnPrefix { get; set; }

    public long Count { get; private set; }

    public async Task ReadAsync(Func<Stream> open, InputOptions options, CancellationToken cancellation)
    {
        try
        {
            if (name != "-" && Directory.Exists(name))
            {
                foreach (var record in new DirectorySource(name, view.MaxValueBytes, warn).Read()) Add(record, 0);
                OwnPrefix ??= "";
                return;
            }

            await using var stream = open();
            var maxBytes = RecordReader.MaxRecordBytes(view.MaxKeyBytes + view.MaxValueBytes);
            var input = await RecordInput.OpenAsync(stream, options, maxBytes, Timeout.InfiniteTimeSpan, cancellation);
            foreach (var note in input.Notes) warn(note);
            if (input.Format is SettingsParser.Json or SettingsParser.Yaml) OwnPrefix ??= "";
            await ReadAsync(input.Reader, cancellation);
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
        {
            throw Refusal(e.Message);
        }
    }

    /// <summary>The records with their whole keys, in ascending order. Of two for one key, the later one
    /// counts.</summary>
    public IEnumerable<KeyValue> Records()
    {
        var (own, skipped, repeated) = (OwnPrefix!.Value, 0L, 0L);
        KeyValue? previous = null;
        foreach (var (written, value, line) in _records.Read())
        {
            if (!written.Bytes.Span.StartsWith(own.Bytes.Span))
            {
                skipped++;
                continue;
            }

            var key = own == Prefix ? written : (byte[])[.. Prefix.Bytes.Span, .. written.Bytes.Span[own.Length..]];
            var problem = ReservedKeys.Holds(key) ? "the key is reserved" : Limits.Broken(key, view)?.Message;
            if (problem is not null) throw Refusal($"{(line > 0 ? $"line {line}" : KeyText.Of(written))}: {problem}");
            if (previous?.Key != key && previous is not null) yield return previous;
            else if (previous is not null && repeated++ == 0)
                warn($"line {line} sets {KeyText.Of(written)} again; the last value of a key counts");
            previous = new KeyValue(key, value, 0, 0, 0, 0, 0);
        }

        if (previous is not null) yield return previous;
        if (skipped > 0) warn($"left out {skipped} of the source's keys, which do not begin with {KeyText.Of(own)}");
    }

    public void Dispose() => _records.Dispose();

    private UsageException Refusal(string what) =>
        new($"{(name == "-" ? "standard input" : name)}: {what.TrimEnd('.')}; nothing was changed");

    // A dump has whole keys, and a file that a person writes usually has relative ones.
    private async Task ReadAsync(RecordReader reader, CancellationToken cancellation)
    {
        Key start = typed, wanted = OwnPrefix ?? Prefix;
        long whole = 0, relative = 0, others = 0;
        await foreach (var (line, record, error, _) in reader.ReadAsync(cancellation))
        {
            if ((error ?? Limits.Broken(record.Value.AsMemory(), view)?.Message) is { } problem)
                throw new UsageException($"line {line}: {problem}");
            if (record.Key.AsSpan().StartsWith(wanted.Bytes.Span)) whole = whole > 0 ? whole : line;
            else others++;
            // The dump of the prefix "app" also has "app2".
            if (relative == 0 && !record.Key.AsSpan().StartsWith(start.Bytes.Span)) relative = line;
            Add(record, line);
        }

        if (reader.Leased > 0) warn($"left out {reader.Leased} of the source's keys, which have a lease or session");
        if (reader.ShownLeases.Count > 0) warn("the source shows leases or TTLs, but `apply` writes permanent keys");
        if (OwnPrefix is null && whole > 0 && relative > 0)
            throw new UsageException(
                $"line {relative}: the key does not begin with {KeyText.Of(Prefix)}, but that of line {whole} does; "
                + "say with --source-prefix which keys you mean");
        OwnPrefix ??= whole > 0 ? Prefix : "";
        if (OwnPrefix.Value.Length > 0) Count -= others;
    }

    private void Add(Record record, long line)
    {
        _records.Add(new Key(record.Key), record.Value, line);
        Count++;
    }
}
