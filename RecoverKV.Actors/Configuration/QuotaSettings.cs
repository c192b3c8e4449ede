namespace RecoverKV.Actors.Configuration;

/// <summary>How much of a machine a node may take for data.</summary>
/// <param name="Memory">Bytes of keys and values in memory.</param>
/// <param name="Disk">Bytes of the data folder; null: as many as its volume has.</param>
/// <param name="Sharers">How many nodes share the machine, and probably the volume, this one included.</param>
public sealed record QuotaSettings(long Memory, long? Disk, int Sharers)
{
    /// <summary>What stands for "as much as the machine, or its cgroup, allows".</summary>
    internal const string Auto = "auto";

    private const long MinMemory = 16L * 1024 * 1024;
    private const long MinDisk = 64L * 1024 * 1024;
    private const long MaxBytes = 1024L * 1024 * 1024 * 1024 * 1024;

    // What a node takes without data: code, buffers, entries for peers.
    private const long Base = 128L * 1024 * 1024;

    /// <summary>The default for memory, where so many nodes share the machine: what keys and values leave behind takes
    /// as much as they do, until it is cleaned away.</summary>
    private static long AutoMemory(int nodes) =>
        Math.Max(MinMemory, (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / nodes - Base) / 5 * 2);

    /// <summary>Reads them.</summary>
    /// <param name="read">The settings.</param>
    /// <param name="sharers">So many nodes share the machine.</param>
    internal static QuotaSettings Read(SettingsReader read, int sharers) => new(
        IsAuto(read, "quota.memory") ? AutoMemory(sharers) : read.Size("quota.memory", MinMemory, MaxBytes),
        IsAuto(read, "quota.disk") ? null : read.Size("quota.disk", MinDisk, MaxBytes),
        sharers);

    private static bool IsAuto(SettingsReader read, string path) =>
        read.Text(path).Equals(Auto, StringComparison.OrdinalIgnoreCase);
}
