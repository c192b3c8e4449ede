using System.Diagnostics;
using System.Globalization;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;

namespace RecoverKV.Chaos.Coordination;

/// <summary>Who coordinates by the store beside the load of a run, in processes of their own: watchers, lease holders,
/// and lock users that are killed at random.</summary>
/// <param name="cluster">The store.</param>
/// <param name="contenders">Processes that contend for one lock.</param>
/// <param name="random">Draws who is killed, and when.</param>
/// <param name="etcdWatchers">Further watchers, which use etcd's API.</param>
internal sealed class Companions(ChaosCluster cluster, int contenders, Random random, int etcdWatchers = 0)
    : IAsyncDisposable
{
    /// <summary>Native watchers of a run. They come first.</summary>
    public const int Watchers = 3;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly WatchCheck[] _watches =
        [.. Enumerable.Range(0, Watchers + etcdWatchers).Select(_ => new WatchCheck())];
    private readonly Dictionary<string, (Hold Hold, ReportingProcess By)> _holds = [];
    private readonly List<ReportingProcess> _watchers = [], _contenders = [];
    private readonly CancellationTokenSource _end = new();
    private readonly List<string> _wrong = [];
    private readonly List<long> _kills = [];
    private ReportingProcess? _leasing;
    private Task _killing = Task.CompletedTask;

    /// <summary>Starts all of them. The store must be empty.</summary>
    public void Start()
    {
        foreach (var (i, watch) in _watches.Index())
        {
            var (command, contacts) =
                i < Watchers ? ("watch-keys", cluster.Contacts) : ("watch-etcd", cluster.EtcdEndpoints);
            _watchers.Add(Start<WatchTold>(command, contacts, (_, told) =>
            {
                lock (_gate) watch.Take(told);
            }));
        }

        _leasing = StartHolder("hold-leases");
        for (var i = 0; i < contenders; i++) _contenders.Add(StartHolder("hold-lock"));
        _killing = KillAsync();
    }

    /// <summary>Waits until all watchers have been told so many revisions.</summary>
    public Task ToldAsync(long revisions, TimeSpan timeout) => UntilAsync(
        () => _watches.All(w => w.Revision >= revisions),
        () => $"the load did not make {revisions} revisions in {timeout.TotalSeconds:F0} s", timeout);

    /// <summary>SIGSTOP of the first watcher for a while.</summary>
    /// <param name="during">Ends it.</param>
    /// <returns>How long it took until it had been told again what there was when it went on, or where history goes on;
    /// null if it was not.</returns>
    public async Task<TimeSpan?> StopWatcherAsync(Func<Task> during)
    {
        Signals.Send(_watchers[0].Pid, Signals.Stop);
        try
        {
            await during();
        }
        finally
        {
            Signals.Send(_watchers[0].Pid, Signals.Continue);
        }

        var clock = Stopwatch.StartNew();
        long there;
        lock (_gate) there = _watches.Max(w => w.Revision);
        return await UntilAsync(
            () => _watches[0].Revision >= there,
            () => string.Create(CultureInfo.InvariantCulture,
                $"the watcher that was stopped is at revision {_watches[0].Revision}, and was to come to {there}"))
            ? clock.Elapsed
            : null;
    }

    /// <summary>The longest time for which a watcher was told nothing, from a fault until all was well, in
    /// seconds.</summary>
    public double LongestSilence(FaultRecord fault)
    {
        lock (_gate) return _watches.Max(w => ServiceStops.Longest([.. w.Times], fault));
    }

    /// <summary>Waits until the lock is acquired once more, then ends the lease holders, the lock users and their
    /// leases.</summary>
    public async Task EndHoldersAsync()
    {
        await _end.CancelAsync();
        await _killing;
        var calm = MonotonicClock.Now;
        await UntilAsync(
            () => contenders == 0 || _holds.Values.Any(h => h.Hold.Token > 0 && h.Hold.Since > calm),
            () => "nobody acquired the lock after the last fault");
        await Task.WhenAll(_contenders.Append(_leasing!).Select(EndAsync));
        await UntilAsync(
            () => _watches.All(w => !w.Held.Any()),
            () => "these keys stay although nobody keeps their leases alive: "
                + string.Join(", ", _watches.SelectMany(w => w.Held).Distinct()));
    }

    /// <summary>When nobody writes any more, watchers end once they were told so.</summary>
    public async Task EndWatchersAsync()
    {
        await Commands.RunAsync(cluster.Network.AtClients(Commands.Program(
            "recoverkv", "put", Words.End, "1", "--contact", string.Join(',', cluster.Contacts))));
        await UntilAsync(
            () => _watches.All(w => w.Knows(Words.End)),
            () => "watchers were not told of the last write: "
                + string.Join(", ", _watches.Index().Where(w => !w.Item.Knows(Words.End)).Select(w => w.Index)));
        await Task.WhenAll(_watchers.Select(EndAsync));
    }

    /// <summary>What they came to, when all have ended.</summary>
    /// <param name="history">What the load saw.</param>
    /// <param name="dump">The values of the load's keys at the end.</param>
    /// <param name="faults">What was done to the store.</param>
    /// <param name="historyTime">For how long history is kept at least, while no disk is full.</param>
    public CoordinationResult Check(
        IReadOnlyCollection<HistoryEntry> history, IReadOnlyDictionary<int, long> dump,
        IReadOnlyList<FaultRecord> faults, TimeSpan historyTime)
    {
        List<Hold> holds = [.. _holds.Values.Select(h => h.Hold)];
        var result = CoordinationResult.Of(
            _watches, holds, _kills, new ServedTimes(cluster.Samples, history), history, dump, faults, historyTime);
        return result with { Violations = [.. _wrong, .. result.Violations] };
    }

    /// <summary>The watcher with the longest complete record.</summary>
    public WatchCheck BestWatcher => _watches.MaxBy(watch => watch.CompleteUntil)!;

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _killing;
        foreach (var teller in _watchers.Concat(_contenders).Append(_leasing).OfType<ReportingProcess>())
            await teller.DisposeAsync();
        _end.Dispose();
    }

    private ReportingProcess Start<T>(string command, string[] contacts, Action<ReportingProcess, T> told) =>
        ReportingProcess.Start(
            cluster.Network.AtClients(Commands.Program(
                "recoverkv-chaos", command, "--contact", string.Join(',', contacts))),
            told);

    private ReportingProcess StartHolder(string command) => Start<Hold>(command, cluster.Contacts, (by, hold) =>
    {
        lock (_gate) _holds[hold.Key] = (hold, by);
    });

    /// <summary>kill -9 of a lock user every few seconds, half of the times of the one that has the lock.</summary>
    private async Task KillAsync()
    {
        while (contenders > 0)
        {
            await Task.Delay(TimeSpan.FromSeconds(2 + 10 * random.NextDouble()), _end.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_end.IsCancellationRequested) return;
            var victim = _contenders[random.Next(_contenders.Count)];
            lock (_gate)
            {
                var holder = _holds.Values.FirstOrDefault(h => h.Hold is { Token: > 0, KeptUntil: 0 }).By;
                if (holder is not null && random.NextDouble() < 0.5) victim = holder;
            }

            await victim.KillAsync();
            _kills.Add(MonotonicClock.Now);
            Abandon(victim);
            _contenders.Remove(victim);
            await victim.DisposeAsync();
            _contenders.Add(StartHolder("hold-lock"));
        }
    }

    /// <summary>Who was killed keeps nothing alive.</summary>
    private void Abandon(ReportingProcess holder)
    {
        lock (_gate)
        {
            foreach (var (hold, by) in _holds.Values.Where(h => h.By == holder && h.Hold.KeptUntil == 0).ToList())
                _holds[hold.Key] = (hold with { KeptUntil = MonotonicClock.Now }, by);
        }
    }

    private async Task EndAsync(ReportingProcess teller)
    {
        if (teller.HasEnded) _wrong.Add($"a process ended by itself: {teller.Error}");
        await teller.EndAsync(Timeout);
        Abandon(teller);
    }

    private async Task<bool> UntilAsync(Func<bool> isSo, Func<string> otherwise, TimeSpan? timeout = null)
    {
        if (await Testing.Poll.TryUntilAsync(IsSo, timeout ?? Timeout)) return true;
        lock (_gate) _wrong.Add(otherwise());
        return false;

        bool IsSo()
        {
            lock (_gate) return isSo();
        }
    }
}
