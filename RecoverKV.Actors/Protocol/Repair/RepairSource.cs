using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R6, R10: serves entries to peers that fill their gaps, and checkpoints to peers that copy them. Not
/// thread-safe.</summary>
internal sealed class RepairSource(ProtocolContext context, ReplicaLog log, Receivers receivers, FetchTracker fetches)
{
    private readonly ProtocolOptions _options = context.Options;

    /// <summary>The peers that copy the checkpoint.</summary>
    public Receivers Receivers => receivers;

    /// <summary>Serves entries, from memory or from the journal. Committed entries are the same for everyone.
    /// Uncommitted ones only go to a peer that has promised the same epoch, and so synchronizes with this
    /// donor.</summary>
    public void OnFetch(MemberId from, Fetch message)
    {
        var entries = log.Entries;
        receivers.AskedForEntries(from, message.Range.First);
        if (message.Range.First <= entries.Compacted)
        {
            context.Send(from.Node, new Compacted(message.Epoch, message.Id, receivers.CheckpointFor(from)));
            return;
        }

        var limit = message.Epoch == log.Promised.Epoch ? log.Contiguous : log.Applicable;
        var range = message.Range with { Last = Uid.Min(message.Range.Last, limit) };
        if (range.Count > 0 && range.First < entries.MemoryFrom
            && entries.FactsFrom(range.First, range.Last, BytesFor(message.MaxBytes)) is { } facts)
        {
            var request = message with { Range = range with { Last = facts.To } };
            context.Emit(new Effect.ServeFromJournal(from.Node, request, facts.First, facts.Last));
            return;
        }

        var batches = range.Count > 0 ? entries.Read(range, _options.FetchEntries, BytesFor(message.MaxBytes)) : [];
        Send(from.Node, message, batches);
    }

    /// <summary>The host has read the journal events that a peer's entries are in.</summary>
    public void JournalRead(Effect.ServeFromJournal asked, IReadOnlyList<Fact> facts)
    {
        var bytes = BytesFor(asked.Request.MaxBytes);
        Send(asked.To, asked.Request, EntryRun.Select(asked, facts, _options.FetchEntries, bytes));
    }

    /// <summary>The size of the response to a request that asks for this size.</summary>
    public int BytesFor(int asked) => asked > 0 ? Math.Min(asked, _options.FetchBytes) : _options.FetchBytes;

    /// <summary>Serves parts of the latest checkpoint, or of the one that the peer has begun to copy.</summary>
    public void OnFetchState(MemberId from, FetchState message)
    {
        if (message.Id == StateTransfer.EndId) receivers.Reported(from, message.Taken, message.At);
        else if (!receivers.AskedForPart(from, message.At, message.After)) Refuse(from.Node, message);
        else
        {
            var more = Math.Clamp(message.More, 0, _options.FetchesInFlight - 1);
            context.Emit(new Effect.ServeState(from.Node, message with { More = more }));
        }
    }

    /// <summary>The host has read consecutive parts; none if it no longer has the checkpoint.</summary>
    public void StateRead(Effect.ServeState asked, IReadOnlyList<StateChunk> parts)
    {
        var page = new StatePage(asked.Request.Epoch, asked.Request.Id, null);
        if (parts.Count == 0)
        {
            receivers.Lost(asked.To, asked.Request.At);
            Refuse(asked.To, asked.Request);
        }

        var isUrgent = asked.Hurries || receivers.AreUrgent;
        for (var i = 0; i < parts.Count; i++)
        {
            var nextId = i + 1 < parts.Count ? -fetches.NextId() : 0;
            context.Send(asked.To, page with { Chunk = parts[i], NextId = nextId, IsUrgent = isUrgent });
            receivers.Sent(asked.To, parts[i].Part.Bytes, isLastPart: parts[i].Next is null);
            page = page with { Id = nextId };
        }
    }

    private void Refuse(NodeId to, FetchState request) =>
        context.Send(to, new StatePage(request.Epoch, request.Id, null));

    private void Send(NodeId to, Fetch request, Batch[] batches)
    {
        var entries = new Entries(request.Epoch, request.Id, batches);
        receivers.Sent(to, entries.CountBytes());
        context.Send(to, entries);
    }
}
