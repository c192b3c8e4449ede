namespace RecoverKV.Chaos;

/// <summary>A run passes only if it ran to its end, found no violation, and the checker decided every
/// history.</summary>
internal readonly record struct RunOutcome(int Violations, bool IsDecided, bool IsInterrupted = false)
{
    public bool HasPassed => ExitCode == 0;

    /// <summary>2 is the code of a run that could not be carried out.</summary>
    public int ExitCode => Violations > 0 ? 1 : IsInterrupted ? 130 : IsDecided ? 0 : 3;

    public override string ToString() => IsInterrupted ? $"interrupted, with {Violations} violations"
        : Violations > 0 ? $"{Violations} violations"
        : IsDecided ? "no violation"
        : "undecided: the linearizability checker gave up";
}
