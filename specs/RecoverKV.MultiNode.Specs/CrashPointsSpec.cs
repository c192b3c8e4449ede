using RecoverKV.Chaos.CrashPoints;
using RecoverKV.Specs;
using Xunit.Abstractions;

namespace RecoverKV.MultiNode.Specs;

/// <summary>A few rounds on real processes; long runs are made with the program of RecoverKV.Chaos.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class CrashPointsSpec(ITestOutputHelper output)
{
    [LinuxFact]
    public async Task Nothing_is_lost_nor_left_behind_whenever_a_checkpoint_a_transfer_or_a_backup_is_killed()
    {
        using var log = new StringWriter();
        var result = await new CrashPointsRun(
            new CrashPointsOptions
            {
                Time = TimeSpan.FromSeconds(8),
                Keys = 1000,
                Kinds = [CrashPointKind.CheckpointKilled, CrashPointKind.TakerKilled, CrashPointKind.BackupKilled],
            },
            TextWriter.Synchronized(log)).RunAsync(CancellationToken.None);
        output.WriteLine(log.ToString());
        Assert.Null(result.Violation);
        Assert.NotEmpty(result.Rounds);
        Assert.NotEqual(0, result.Read);
    }
}
