using System.Text;
using Microsoft.Extensions.Logging;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Recipes;

namespace RecoverKV.Client.Extensions.Recipes;

/// <summary>Campaigns, runs the work, and resigns only after the work has ended.</summary>
internal sealed class LeaderRecipe(
    IRecoverKvClient client, string election, Func<Leadership, CancellationToken, Task> work, LeaderOptions options,
    RecipeLog log, TimeProvider? time) : Recipe(client, "campaign", election, log, time)
{
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(5);

    private readonly string _election = election;

    private ILogger Logger { get; } = log.Logger;

    internal override Task RunAsync(CancellationToken stop)
    {
        ClusterLog.Campaigning(Logger, Name);
        return base.RunAsync(stop);
    }

    protected override async Task AttemptAsync(CancellationToken stop)
    {
        var campaign = new LockOptions { TimeToLive = options.TimeToLive, AwaitsDisposal = true, Queued = WorksWith };
        var leadership = await Client.CampaignAsync(_election, Encoding.UTF8.GetBytes(options.Value), campaign, stop)
            .ConfigureAwait(false);
        await using var resign = leadership.ConfigureAwait(false);
        using var term = CancellationTokenSource.CreateLinkedTokenSource(stop, leadership.Lost);
        ClusterLog.Elected(Logger, Name, leadership.Token);

        // The work may block its thread.
        var running = Task.Run(() => WorkAsync(leadership, term.Token), CancellationToken.None);
        await running.WaitAsync(term.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (leadership.Lost.IsCancellationRequested) ClusterLog.LeadershipLost(Logger, Name);
        await running.WaitAsync(WarnAfter, Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            Stalls("Its work was cancelled but still runs.");
            ClusterLog.WorkNotStopping(Logger, Name);
        }

        await running.ConfigureAwait(false);
        // To resign is no failure.
        if (!leadership.Lost.IsCancellationRequested) WorksWith(null);
        // Tasks that the work has left behind may still hold its token.
        await term.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ClusterLog.WorkEnded(Logger, Name);
    }

    private async Task WorkAsync(Leadership leadership, CancellationToken term)
    {
        try
        {
            if (!term.IsCancellationRequested) await work(leadership, term).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (
            term.IsCancellationRequested || leadership.Lost.IsCancellationRequested)
        {
            // This is how work usually ends.
        }
        catch (Exception e)
        {
            // The work's other failures are the application's own, and must not take every instance out of service.
            if (e is AccessDeniedException) State!.Report($"Its work was refused. {e.Message}");
            var level = NeedsPerson(e) ? LogLevel.Error : LogLevel.Warning;
            ClusterLog.WorkFailed(Logger, level, e, Name);
        }
    }
}
