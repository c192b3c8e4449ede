using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions;

namespace Fleet;

/// <summary>Writes a report every second. If it throws, the instance resigns, and the next leader runs it.</summary>
internal sealed class ReportJob(IRecoverKvClient store, LiveView<Instance> instances, Identity self) : ILeaderJob
{
    public async Task RunAsync(Leadership leadership, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        do
        {
            var running = await instances.WaitAsync(cancellationToken);
            var report = new Report(self.Id, leadership.Token, running.Items.Count, DateTimeOffset.UtcNow);

            // A paused process may not know yet that it has a successor. The condition keeps its write out.
            await store.Transaction()
                .If(leadership.IsOwner)
                .Then(Operation.Put("fleet/reports/latest", JsonSerializer.Serialize(report, FleetJson.Default.Report)))
                .CommitAsync(cancellationToken);
        }
        while (await timer.WaitForNextTickAsync(cancellationToken));
    }
}
