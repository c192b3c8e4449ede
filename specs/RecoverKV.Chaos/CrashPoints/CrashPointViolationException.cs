namespace RecoverKV.Chaos.CrashPoints;

/// <summary>Something was seen that must not be; the run ends.</summary>
internal sealed class CrashPointViolationException(string message) : Exception(message);
