using RecoverKV.Chaos;
using RecoverKV.Chaos.Faults;
using Xunit.Abstractions;

namespace RecoverKV.Specs.Release;

/// <summary>A chaos run through a <see cref="RollingUpgrade"/> from the last release. The clients of etcd's API
/// read at each node in turn.</summary>
[Trait(Tier.Name, Tier.Full)]
[Collection(nameof(EarlierRelease))]
public sealed class UpgradeUnderFaultsSpec(ITestOutputHelper output)
{
    [EarlierReleaseFact]
    public async Task An_upgrade_and_its_rollback_stay_linearizable()
    {
        using var folder = new TemporaryFolder();
        var options = new ChaosOptions
        {
            UpgradeFrom = ["dotnet", await EarlierRelease.BuildProgramAsync(folder), "node"],
            Kinds = RollingUpgrade.Kinds,
            Clients = 1,
            EtcdClients = 1,
            Workers = 8,
            Contenders = 0,
        };
        using var log = new StringWriter();
        try
        {
            var result = await new ChaosRun(options, TextWriter.Synchronized(log)).RunAsync(CancellationToken.None);
            output.WriteLine(ChaosReport.Text(options, result));
            Assert.True(result.Outcome.HasPassed, $"{result.Outcome}: {string.Join('\n', result.Violations)}");
            // Six restarts, and twelve faults in each of the four mixed states.
            Assert.Equal(6 + 4 * 12, result.Faults.Count);
        }
        finally
        {
            output.WriteLine(log.ToString());
        }
    }
}
