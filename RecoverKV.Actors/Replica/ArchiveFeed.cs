using System.Buffers.Binary;
using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// Gives the archiver of this process the applied log. The archiver pulls, and nothing is queued for it, so a slow
/// archive cannot delay the replica. It can read as far back as a peer can. Used by the replica's actor only.
/// </summary>
internal sealed class ArchiveFeed(ReplicaCore core, DataFolder folder)
{
    private readonly JournalReader _journal = new(folder);
    private readonly LogMarks _marks = new();
    private readonly long _storedAtStart = core.Contiguous.Value;
    private long _fetched;

    /// <summary>A request of the archiver.</summary>
    public abstract record Request;

    /// <summary>Asks for the <see cref="Head"/>.</summary>
    public sealed record GetHead : Request;

    /// <summary>Asks for a <see cref="Run"/> of applied entries of about so many bytes at most.</summary>
    public sealed record Read(long First, long Last, int MaxBytes) : Request;

    /// <summary>Asks for the first <see cref="LogMark"/> at or above a uid.</summary>
    public sealed record GetMark(long Uid) : Request;

    /// <summary>Where the replica stands.</summary>
    /// <param name="Cluster">Its cluster; empty until that has formed.</param>
    /// <param name="Applied">Its state.</param>
    /// <param name="Stored">The last uid on its disk.</param>
    /// <param name="Truncated">Entries up to this uid cannot be read any more.</param>
    /// <param name="IsSequencer">Whether its node is the sequencer.</param>
    /// <param name="LacksSequencer">Whether it is in-sync, but knows no sequencer.</param>
    /// <param name="FrameSize">The largest message of its view.</param>
    /// <param name="Roster">What a backup records of its view.</param>
    public sealed record Head(
        Guid Cluster, LogMark Applied, long Stored, long Truncated, bool IsSequencer, bool LacksSequencer,
        int FrameSize, Roster? Roster);

    /// <summary>Consecutive entries.</summary>
    /// <param name="Count">How many; 0 if the first one has been truncated.</param>
    /// <param name="Entries">The encoded requests, each after its length in four bytes, little-endian.</param>
    /// <param name="Marks">The marks among them, and at least one at or above the last.</param>
    public sealed record Run(int Count, byte[] Entries, List<LogMark> Marks);

    /// <summary>The replica has handled an input.</summary>
    public void Advance()
    {
        if (core.Applied.Value == _marks.LastUid) return;
        // What a replica replays or fetches was committed at an unknown time.
        var isLate = _marks.LastUid < _storedAtStart || core.FetchedUids > _fetched;
        if (core.Applied >= core.Committed) _fetched = core.FetchedUids;
        _marks.Add(new LogMark(
            core.Applied.Value, core.State.Revision, core.Digest, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            isLate));
    }

    public void Handle(TimeSpan now, Request request, IActorRef sender)
    {
        switch (request)
        {
            case GetHead:
                sender.Tell(new Head(
                    core.FoundedCluster, _marks.KeepLast(), core.Contiguous.Value, core.Entries.Compacted.Value,
                    core.HasSequencer, core.KnownSequencer(now) is null && core.Mode(now) != NodeMode.Zombie,
                    core.View.FrameSize, RestoredNodes.Record(core.View)));
                break;
            case Read read:
                Serve(read, sender);
                break;
            case GetMark mark:
                sender.Tell(_marks.Covering(mark.Uid, mark.Uid).FirstOrDefault(_marks.KeepLast()));
                break;
        }
    }

    private void Serve(Read read, IActorRef sender)
    {
        var (log, range) = (core.Entries, new UidRange(new Uid(read.First), Uid.Min(new Uid(read.Last), core.Applied)));
        if (range.First <= log.Compacted || range.Last < range.First)
        {
            sender.Tell(new Run(0, [], []));
            return;
        }

        var marks = _marks.Covering(range.First.Value, range.Last.Value);
        if (range.First >= log.MemoryFrom)
        {
            sender.Tell(Copy(range.Count, i => log[range.First + i], read.MaxBytes, marks));
        }
        else if (log.FactsFrom(range.First, range.Last, read.MaxBytes) is { } facts)
        {
            var asked = new Effect.ServeFromJournal(
                NodeId.None, new Fetch(Epoch.Zero, 0, range with { Last = facts.To }), facts.First, facts.Last);
            ReadJournalAsync(asked, read.MaxBytes, marks).PipeTo(sender);
        }
        else
        {
            sender.Tell(new Run(0, [], []));
        }
    }

    private async Task<Run> ReadJournalAsync(Effect.ServeFromJournal asked, int maxBytes, List<LogMark> marks)
    {
        var facts = await _journal.ReadAsync(asked.FirstFact, asked.LastFact).ConfigureAwait(false);
        var entries = EntryRun.Select(asked, facts, Batch.MostRequests, long.MaxValue)
            .SelectMany(batch => ((EntryRun)batch.Requests).Entries).ToList();
        return Copy(entries.Count, i => entries[i], maxBytes, marks);
    }

    private static Run Copy(long available, Func<int, LogEntry> entryAt, int maxBytes, List<LogMark> marks)
    {
        var (count, size) = (0, 0);
        while (count < available && size < maxBytes) size += sizeof(int) + entryAt(count++).Length;
        var bytes = GC.AllocateUninitializedArray<byte>(size);
        var free = bytes.AsSpan();
        for (var i = 0; i < count; i++)
        {
            var entry = entryAt(i);
            BinaryPrimitives.WriteInt32LittleEndian(free, entry.Length);
            entry.CopyTo(free[sizeof(int)..]);
            free = free[(sizeof(int) + entry.Length)..];
        }

        return new Run(count, bytes, marks);
    }
}
