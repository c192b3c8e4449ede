namespace RecoverKV.Specs;

/// <summary>The trait of the specs that run only when a filter selects them.</summary>
internal static class Tier
{
    public const string Name = "Tier";

    /// <summary>Run by <c>.ci/run</c>.</summary>
    public const string Slow = "Slow";

    /// <summary>Run by <c>.ci/full</c>. On a method, it overrides the tier of its class.</summary>
    public const string Full = "Full";
}
