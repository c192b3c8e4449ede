namespace RecoverKV.Chaos;

/// <summary>A run passes only if it found no violation and the checker decided every history.</summary>
internal readonly record struct RunOutcome(int Violations, bool IsDecided)
{
    public bool HasPassed => Violations == 0 && IsDecided;

    /// <summary>2 is the code of a run that could not be carried out.</summary>
    public int ExitCode => Violations > 0 ? 1 : IsDecided ? 0 : 3;

    public override string ToString() => Violations > 0 ? $"{Violations} violations"
        : IsDecided ? "no violation"
        : "undecided: the linearizability checker gave up";
}
