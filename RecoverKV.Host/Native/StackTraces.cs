using System.Runtime.CompilerServices;

namespace RecoverKV.Host.Native;

/// <summary>The native program indexes all its methods for its first stack trace, which takes longer than an election.
/// .NET and Akka.Remote format one on the strand when a connection fails.</summary>
internal static class StackTraces
{
    /// <summary>Builds the index in the background.</summary>
    public static void Prepare()
    {
        if (RuntimeFeature.IsDynamicCodeCompiled) return;
        // The methods that reflection can call have an index of their own, so one of Akka's must be on the stack.
        _ = Task.Run(static () => new Akka.Util.Switch().SwitchOn(static () => _ = Environment.StackTrace));
    }
}
