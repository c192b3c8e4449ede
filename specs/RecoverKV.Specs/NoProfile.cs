using System.Runtime.CompilerServices;

namespace RecoverKV.Specs;

/// <summary>Keeps the commands of the specs away from the cluster of the developer's default profile.</summary>
internal static class NoProfile
{
    [ModuleInitializer]
    internal static void Set() => Environment.SetEnvironmentVariable("RECOVERKV_PROFILE", "none");
}
