namespace RecoverKV.Specs;

/// <summary>The trait of the specs that <c>dotnet test</c> leaves out and <c>.ci/run</c> adds.</summary>
internal static class Tier
{
    public const string Name = "Tier";
    public const string Slow = "Slow";
}
