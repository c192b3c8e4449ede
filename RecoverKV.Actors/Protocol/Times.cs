namespace RecoverKV.Actors.Protocol;

/// <summary>Helpers for durations, and for readings of the local monotonic clock.</summary>
internal static class Times
{
    /// <summary>Long before any reading, yet far enough from the limit of the type to be subtracted from one.</summary>
    public static readonly TimeSpan Never = TimeSpan.MinValue / 2;

    /// <summary>The larger of two; the first if there is no second.</summary>
    public static TimeSpan Max(TimeSpan a, TimeSpan? b) => b > a ? b.Value : a;

    /// <summary>The smaller of two.</summary>
    public static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
