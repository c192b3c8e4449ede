using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>R11: a range of keys that is small enough to be compared between replicas within a heartbeat.</summary>
/// <param name="From">The inclusive lower bound.</param>
/// <param name="To">The exclusive upper bound; empty if there is none.</param>
internal sealed record StateSlice(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> To)
{
    private const int MaxShown = 64;

    /// <summary>Describes the range in one line.</summary>
    public override string ToString() =>
        $"keys from {(From.IsEmpty ? "the first one" : Show(From.Span))}"
        + (To.IsEmpty ? " to the last one" : $" up to but excluding {Show(To.Span)}");

    private static string Show(ReadOnlySpan<byte> key) => $"'{Printable.Excerpt(key, MaxShown)}'";
}
