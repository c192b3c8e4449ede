namespace RecoverKV.Chaos.CrashPoints;

/// <summary>The operation that is interrupted, and whether by a kill or a full disk.</summary>
internal enum CrashPointKind
{
    CheckpointKilled,
    CompactionKilled,
    TakerKilled,
    GiverKilled,
    BackupKilled,
    BackedUpNodeKilled,
    RestoreKilled,
    CheckpointFull,
    CompactionFull,
    TakerFull,
    GiverFull,
    BackupFull,
    RestoreFull,
}

/// <summary>What takes its time, so that something can come at any moment of it.</summary>
internal enum Operation
{
    Checkpoint,
    Compaction,
    Transfer,
    Backup,
    Restore,
}

internal static class CrashPointKinds
{
    /// <summary>For people.</summary>
    public static string Describe(this CrashPointKind kind) => kind switch
    {
        CrashPointKind.CheckpointKilled => "checkpoint: kill -9 of the node",
        CrashPointKind.CompactionKilled => "journal truncation: kill -9 of the node",
        CrashPointKind.TakerKilled => "state transfer: kill -9 of the receiver",
        CrashPointKind.GiverKilled => "state transfer: kill -9 of the sender",
        CrashPointKind.BackupKilled => "backup: kill -9 of the command",
        CrashPointKind.BackedUpNodeKilled => "backup: kill -9 of the source node",
        CrashPointKind.RestoreKilled => "restore: kill -9 of the command",
        CrashPointKind.CheckpointFull => "checkpoint: full disk",
        CrashPointKind.CompactionFull => "journal truncation: full disk",
        CrashPointKind.TakerFull => "state transfer: full disk at the receiver",
        CrashPointKind.GiverFull => "state transfer: full disk at the sender",
        CrashPointKind.BackupFull => "backup: full disk",
        _ => "restore: full disk",
    };

    /// <summary>What it comes at.</summary>
    public static Operation Of(this CrashPointKind kind) => kind switch
    {
        CrashPointKind.CheckpointKilled or CrashPointKind.CheckpointFull => Operation.Checkpoint,
        CrashPointKind.CompactionKilled or CrashPointKind.CompactionFull => Operation.Compaction,
        CrashPointKind.BackupKilled or CrashPointKind.BackedUpNodeKilled or CrashPointKind.BackupFull =>
            Operation.Backup,
        CrashPointKind.RestoreKilled or CrashPointKind.RestoreFull => Operation.Restore,
        _ => Operation.Transfer,
    };

    /// <summary>Whether a disk gets full instead of a process being killed.</summary>
    public static bool FillsDisk(this CrashPointKind kind) => kind >= CrashPointKind.CheckpointFull;
}
