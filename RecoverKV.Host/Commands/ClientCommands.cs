using System.CommandLine;
using RecoverKV.Host.Commands.KeyHistory;
using RecoverKV.Host.Commands.Settings;

namespace RecoverKV.Host.Commands;

/// <summary>The commands that talk to the store; the shell has the same ones.</summary>
internal static class ClientCommands
{
    /// <summary>All of them.</summary>
    public static IEnumerable<Command> All(CommandContext context) =>
    [
        PutCommand.Create(context),
        GetCommand.Create(context),
        DeleteCommand.Create(context),
        CasCommand.Create(context),
        ScanCommand.Create(context),
        IncrCommand.Create(context),
        HistoryCommand.Create(context),
        RevertCommand.Create(context),
        WatchCommand.Create(context),
        LeaseCommands.Create(context),
        LockCommand.Create(context),
        ElectCommand.Create(context),
        CompactCommand.Create(context),
        StatusCommand.Create(context),
        MemberCommands.Create(context),
        SequencerCommands.Create(context),
        LimitsCommands.Create(context),
        SpaceCommands.Create(context),
        PoolCommands.Create(context),
        UserCommands.Create(context),
        RoleCommands.Create(context),
        AuthCommands.Create(context),
        LoadCommand.Create(context),
        DumpCommand.Create(context),
        DiffCommand.Create(context),
        ApplyCommand.Create(context),
        CheckpointCommand.Create(context),
        BackupCommands.CreateBackup(context),
        StopCommand.Create(context),
        PartitionCommand.Create(context),
    ];
}
