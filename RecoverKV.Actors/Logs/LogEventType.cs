using Microsoft.Extensions.Logging;

namespace RecoverKV.Actors.Logs;

/// <summary>An entry of the <see cref="LogEvents">catalogue</see>. It is plain data, so the protocol core can name
/// it.</summary>
internal sealed record LogEventType(int Id, string Name, LogLevel Level)
{
    /// <summary>Whether it is a warning or an error.</summary>
    public bool IsProblem => Level >= LogLevel.Warning;
}
