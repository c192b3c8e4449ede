using RecoverKV.Chaos;
using RecoverKV.Specs;
using Xunit.Abstractions;

namespace RecoverKV.MultiNode.Specs;

/// <summary>A short run of chaos on real processes; long ones are made with the program of RecoverKV.Chaos.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ChaosSpec(ITestOutputHelper output)
{
    [LinuxFact]
    public async Task What_clients_see_through_all_kinds_of_faults_is_linearizable_and_nothing_is_lost()
    {
        using var log = new StringWriter();
        var options = new ChaosOptions { Nodes = 3, Time = TimeSpan.FromSeconds(45), Clients = 2, EtcdClients = 1 };
        var result = await new ChaosRun(options with { ShortJournal = true }, TextWriter.Synchronized(log))
            .RunAsync(CancellationToken.None);
        output.WriteLine(log.ToString());
        Assert.Empty(result.Violations);
        Assert.True(result.Outcome.HasPassed, $"{result.Outcome}");
        Assert.NotEmpty(result.Faults);
        Assert.Contains(result.History, h => h.Uid != 0);
        Assert.Contains(result.History, h => h.Uid == 0 && !h.IsEtcd);
        Assert.Contains(result.History, h => h.IsEtcd);
        Assert.NotEmpty(result.ReadBacks.Checked);
        Assert.NotEqual(0, result.Compared);
        Assert.NotEqual(0, result.Coordination!.Events);
        Assert.NotEqual(0, result.Coordination.EtcdEvents);
        Assert.NotEqual(0, result.Coordination.Leases);
        Assert.NotEqual(0, result.Coordination.Locks);
    }
}
