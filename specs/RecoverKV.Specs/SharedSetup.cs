using System.Runtime.CompilerServices;

[assembly: RecoverKV.Specs.NoFrontErrors]

namespace RecoverKV.Specs;

/// <summary>Prepares this process like that of the quick specs, before any fixture starts.</summary>
internal static class SharedSetup
{
    [ModuleInitializer]
    internal static void Run() => RuntimeHelpers.RunModuleConstructor(typeof(NoProfile).Module.ModuleHandle);
}
