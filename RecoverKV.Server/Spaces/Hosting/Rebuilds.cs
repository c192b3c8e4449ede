using System.Diagnostics;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Follows the replicas that a node should have when it starts, until each has served once. A space without a
/// quorum cannot rebuild a replica and is not waited for, so one tenant cannot make all nodes unready.
/// Thread-safe.</summary>
internal sealed class Rebuilds
{
    // Longer than an election, and than two calls that time out.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8), Poll = TimeSpan.FromMilliseconds(200);

    private readonly SpaceHost _host;
    private int _awaited, _followed;

    public Rebuilds(SpaceHost host, CancellationToken stop)
    {
        _host = host;
        var runners = host.Runners.Where(IsExpected).ToList();
        _awaited = _followed = runners.Count;
        foreach (var runner in runners) _ = FollowAsync(runner, stop);
    }

    public bool AreDone => Volatile.Read(ref _awaited) == 0;

    private bool IsExpected(ReplicaRunner runner) => runner.Record is { Phase: SpacePhase.Open } space
        && _host.Catalogue.Current.IsCurrent(space) && space.Nodes.Union(space.Leaving).Contains(_host.Self);

    private async Task FollowAsync(ReplicaRunner runner, CancellationToken stop)
    {
        var (isAwaited, leaderless) = (true, Stopwatch.StartNew());
        while (IsExpected(runner) && !stop.IsCancellationRequested)
        {
            var replica = _host.Find(runner.Record.Id);
            var status = replica is null ? null : await replica.StatusAsync();
            if (status is { IsServing: true }) break;
            var isLoading = !runner.HasFailed && status is null or { Reason: Client.Contracts.NodeStatus.Starting };
            if (isLoading || await ServesElsewhereAsync(runner.Record, stop)) leaderless.Restart();
            Await(leaderless.Elapsed < Patience);
            // The polls of hundreds of replicas would take the CPU time that they are waiting for.
            var pause = Poll * Math.Max(isAwaited ? 1 : 5, Volatile.Read(ref _followed) / 20);
            await Task.Delay(pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Interlocked.Decrement(ref _followed);
        if (!stop.IsCancellationRequested) Await(false);

        void Await(bool value)
        {
            if (value != isAwaited) Interlocked.Add(ref _awaited, value ? 1 : -1);
            isAwaited = value;
        }
    }

    private async Task<bool> ServesElsewhereAsync(SpaceRecord space, CancellationToken stop) => Array.Exists(
        await Task.WhenAll(space.Nodes.Union(space.Leaving).Except([_host.Self])
            .Select(node => _host.CallAsync(node, new NodeCall.Locate(space.Id), stop))),
        response => response.Service != Service.None);
}
