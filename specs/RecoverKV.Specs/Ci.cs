namespace RecoverKV.Specs;

/// <summary>The environment variable <c>CI</c>, which <c>.ci/run</c> and most CI services set to <c>true</c>.</summary>
internal static class Ci
{
    public static bool IsSet { get; } = bool.TryParse(Environment.GetEnvironmentVariable("CI"), out var set) && set;
}
