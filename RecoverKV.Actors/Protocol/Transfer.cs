using System.Globalization;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R10: a state on its way to this replica. Not thread-safe.</summary>
internal sealed class Transfer
{
    public required NodeId Donor { get; init; }
    public required Uid At { get; init; }
    public required TimeSpan BegunAt { get; init; }
    public required long KeysAtBegin { get; init; }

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

    /// <summary>The next one, if it has come meanwhile.</summary>
    public StateChunk? Ahead { get; set; }

    public bool IsComplete { get; set; }

    /// <summary>Once the part is written that is being written: else nobody knew how far it has come.</summary>
    public bool IsGivenUp { get; set; }

    public string Progress(TimeSpan now)
    {
        var text = $"it takes the state at uid {At} from {Donor}";
        if (Totals is not { } totals) return text;
        var share = totals.Keys == 0 ? 1 : (double)Keys / totals.Keys;
        text += string.Create(
            CultureInfo.InvariantCulture,
            $": {Keys} of {totals.Keys} keys, {(int)(100 * share)} %, {Bytes / 1e6:0.0} MB");
        var (took, came) = (now - BegunAt, Keys - KeysAtBegin);
        return came == 0 ? text
            : text + string.Create(
                CultureInfo.InvariantCulture,
                $", {Math.Max(0, totals.Keys - Keys) * took.TotalSeconds / came:0} s left");
    }
}
