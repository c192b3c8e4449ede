using System.Collections;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R3, R6: the requests of a batch that is cut out of the log for a peer. They are sent as the bytes that they are;
/// only who looks at them in this process has them decoded. Thread-safe once it is made.
/// </summary>
internal sealed class EntryRun : IReadOnlyList<WriteRequest>
{
    private readonly List<LogEntry> _entries = [];
    private WriteRequest[]? _decoded;

    /// <summary>The entries, as the log has them.</summary>
    public IReadOnlyList<LogEntry> Entries => _entries;

    /// <inheritdoc/>
    public int Count => _entries.Count;

    /// <inheritdoc/>
    public WriteRequest this[int index] => Decoded[index];

    private WriteRequest[] Decoded => _decoded ??= [.. _entries.Select(e => e.Request)];

    /// <inheritdoc/>
    public IEnumerator<WriteRequest> GetEnumerator() => Decoded.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>The entries of a range from its first uid on, up to the first that is not there. One batch for each run
    /// of an epoch.</summary>
    /// <param name="range">What is wanted.</param>
    /// <param name="entryAt">The entry at a uid; null if it is not there.</param>
    /// <param name="maxEntries">No more entries.</param>
    /// <param name="maxBytes">No more bytes of them, unless one alone has more.</param>
    public static Batch[] Select(UidRange range, Func<Uid, LogEntry?> entryAt, int maxEntries, long maxBytes)
    {
        var batches = new List<Batch>();
        var run = new EntryRun();
        for (var uid = range.First; uid <= range.Last && uid - range.First < maxEntries; uid = uid.Next)
        {
            if (entryAt(uid) is not { } entry) break;
            maxBytes -= entry.Encoded.Length + Batch.EntryOverhead;
            if (uid > range.First && maxBytes < 0) break;
            if (batches.Count == 0 || batches[^1].Epoch != entry.Epoch)
                batches.Add(new Batch(entry.Epoch, uid, run = new EntryRun()));
            run._entries.Add(entry);
        }

        return [.. batches];
    }

    /// <summary>The same, of what the journal has given back.</summary>
    /// <remarks>A uid may have been appended several times, by other sequencers, if its entry was dropped in between.
    /// The one that counts is the last: and it is among these facts, for the range is cut so
    /// (<see cref="EntryLog.FactsFrom"/>).</remarks>
    /// <param name="asked">What is to be served.</param>
    /// <param name="facts">All facts from its first to its last one, in order.</param>
    /// <param name="maxEntries">No more entries.</param>
    /// <param name="maxBytes">No more bytes of them, unless one alone has more.</param>
    public static Batch[] Select(
        Effect.ServeFromJournal asked, IReadOnlyList<Fact> facts, int maxEntries, long maxBytes)
    {
        // With facts missing, another copy could be the last one.
        if (facts.Count != asked.LastFact - asked.FirstFact + 1) return [];
        var (first, last) = asked.Request.Range;
        var found = new LogEntry?[Math.Min(maxEntries, last - first + 1)];
        foreach (var fact in facts)
        {
            if (fact is not EntriesAppended { Batch: var batch }) continue;
            for (var uid = Uid.Max(first, batch.First); uid <= batch.Last && uid - first < found.Length; uid = uid.Next)
                found[uid - first] = new LogEntry(batch.Epoch, batch.Requests[(int)(uid - batch.First)]);
        }

        return Select(asked.Request.Range, uid => found[uid - first], maxEntries, maxBytes);
    }
}
