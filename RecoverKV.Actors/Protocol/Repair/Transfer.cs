using System.Globalization;
using RecoverKV.Actors.Protocol.Pace;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R10: a state on its way to this replica. Not thread-safe.</summary>
internal sealed class Transfer
{
    public required NodeId Donor { get; init; }
    public required Uid At { get; init; }
    public required TimeSpan BegunAt { get; init; }

    /// <summary>Whether another peer has the entries that the copy replaces.</summary>
    public bool IsOptional { get; init; }

    /// <summary>What was there when it was resumed; null if it was not.</summary>
    public required TakenState? Before { get; init; }

    /// <summary>How far it is written.</summary>
    public StateCursor? After { get; set; }
    public long Keys { get; set; }
    public long Bytes { get; set; }
    public StateTotals? Totals { get; set; }

    // The request that was not answered yet, 0 if there is none; behind what it asks; when it was sent, and how
    // long an answer may take; and since when nothing came.
    public long Id { get; set; }
    public StateCursor? AskedAfter { get; set; }
    public TimeSpan SentAt { get; set; }
    public TimeSpan Wait { get; set; }
    public TimeSpan SilentSince { get; set; }

    /// <summary>The part that is being written.</summary>
    public StateChunk? Writing { get; set; }

    /// <summary>The parts that wait for the disk, in order.</summary>
    public List<StateChunk> Ahead { get; } = [];

    /// <summary>The parts that have overtaken the one before them, by their ids.</summary>
    public Dictionary<long, StatePage> Early { get; } = [];

    /// <summary>Where the last part that has arrived ends; null if it ends the state.</summary>
    public StateCursor? Received { get; set; }

    /// <summary>When the parts in flight were first requested.</summary>
    public FlowMark Mark { get; set; }

    /// <inheritdoc cref="StatePage.IsUrgent"/>
    public bool IsUrgent { get; set; }

    public bool IsComplete { get; set; }

    /// <summary>Once the part is written that is being written: else nobody knew how far it has come.</summary>
    public bool IsGivenUp { get; set; }

    /// <summary>How much of the keys and their history is written, from 0 to 1.</summary>
    public double Share => Totals is { } totals && totals.Keys + totals.Changes is > 0 and var all
        ? (double)(Keys + Changes(After, totals)) / all
        : 0;

    /// <summary>Keeps a part that has overtaken another, unless two full responses are waiting already.</summary>
    public void KeepEarly(StatePage page, ProtocolOptions options)
    {
        const int PageBytes = 1024;
        var most = 2L * options.FetchesInFlight;
        if (Early.Count < most
            || Early.Values.Sum(early => PageBytes + (early.Chunk?.Part.Bytes ?? 0)) < most * options.FetchBytes)
            Early[page.Id] = page;
    }

    /// <summary>Queues a part for the disk. Keys join those before them, up to a size.</summary>
    public void Enqueue(StateChunk chunk, long maxBytes)
    {
        if (Ahead is [.., { HasOnlyKeys: true } last] && chunk.HasOnlyKeys
            && last.Part.Bytes + chunk.Part.Bytes <= maxBytes)
            Ahead[^1] = last.With(chunk);
        else Ahead.Add(chunk);
    }

    public string Progress(TimeSpan now)
    {
        var text = $"receiving the state at uid {At} from {Donor}";
        if (Totals is not { } totals) return text;
        // History can be many times as large as the keys; leases and sessions are few.
        var (changes, allChanges) = (Changes(After, totals), totals.Changes);
        var (done, all) = (Keys + changes, totals.Keys + allChanges);
        var history = allChanges == 0 ? "" : $", {changes} of {allChanges} changes";
        text += string.Create(
            CultureInfo.InvariantCulture,
            $": {Keys} of {totals.Keys} keys{history}, {(all == 0 ? 100 : 100 * done / all)} %, {Bytes / 1e6:0.0} MB");
        var came = done - (Before?.Keys ?? 0) - Changes(Before?.After, totals);
        return came == 0 ? text
            : text + string.Create(
                CultureInfo.InvariantCulture,
                $", {Math.Max(0, all - done) * (now - BegunAt).TotalSeconds / came:0} s left");
    }

    // Of history, up to a place.
    private static long Changes(StateCursor? place, StateTotals totals) => place?.Kind switch
    {
        StateKind.History => Math.Clamp(place.Number - totals.FirstChange + 1, 0, totals.Changes),
        StateKind.Sessions or StateKind.Access => totals.Changes,
        _ => 0,
    };
}
