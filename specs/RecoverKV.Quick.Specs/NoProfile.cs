using System.Runtime.CompilerServices;

namespace RecoverKV.Specs;

/// <summary>Keeps the commands of the specs away from the cluster of the developer's default profile, and the AWS
/// SDK away from a cloud's metadata service.</summary>
internal static class NoProfile
{
    [ModuleInitializer]
    internal static void Set()
    {
        Environment.SetEnvironmentVariable("RECOVERKV_PROFILE", "none");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
    }
}
