using System.Runtime.CompilerServices;
using RecoverKV.Actors.Threading;

namespace RecoverKV.Specs;

/// <summary>The nodes in this process run on the thread pool, like the program's. Those of the multi-node specs have
/// threads of their own, like an application's.</summary>
internal static class ProgramThreads
{
    [ModuleInitializer]
    internal static void Use() => NodeThreads.UseThreadPool();
}
