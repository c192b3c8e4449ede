namespace RecoverKV.Actors.Configuration;

/// <summary>How much of a machine a node may take for data.</summary>
/// <param name="Memory">Bytes of keys and values in memory.</param>
/// <param name="Disk">Bytes of the data folder; null: as many as its volume has.</param>
/// <param name="Sharers">How many nodes share the machine, and probably the volume, this one included.</param>
public sealed record QuotaSettings(long Memory, long? Disk, int Sharers)
{
    private const long MinMemory = 16L * 1024 * 1024;
    private const long MinDisk = 64L * 1024 * 1024;
    private const long MaxBytes = 1024L * 1024 * 1024 * 1024 * 1024;

    /// <summary>Reads them.</summary>
    /// <param name="read">The settings.</param>
    /// <param name="sharers">So many nodes share the machine.</param>
    /// <param name="memory">Gives the default and the maximum for memory.</param>
    internal static QuotaSettings Read(SettingsReader read, int sharers, MemoryBudget memory) => new(
        memory.FitSize(read, "quota.memory", MinMemory, MaxBytes, memory.Limits.QuotaCap) ?? memory.Quota,
        read.SizeOrAuto("quota.disk", MinDisk, MaxBytes), sharers);
}
