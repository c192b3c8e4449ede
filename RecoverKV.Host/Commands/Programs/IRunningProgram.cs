using System.Diagnostics;

namespace RecoverKV.Host.Commands.Programs;

/// <summary>A program and the processes that it has started. Disposing it leaves them running.</summary>
internal interface IRunningProgram : IDisposable
{
    Process Process { get; }

    /// <summary>Its standard input, if it was started to take input.</summary>
    Stream Input { get; }

    /// <summary>Stops all processes, gracefully if the system has a way.</summary>
    void AskToEnd();

    /// <summary>Kills all processes.</summary>
    void Kill();

    /// <summary>Waits until no process is left, after <see cref="AskToEnd"/>.</summary>
    Task EndedAsync();
}
