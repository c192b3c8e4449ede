namespace RecoverKV.Chaos.CrashPoints;

/// <summary>A check failed, which ends the run.</summary>
internal sealed class CrashPointViolationException(string message) : Exception(message);
