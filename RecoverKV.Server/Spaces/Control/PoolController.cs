using System.Collections.Concurrent;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Pool;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Changes the catalogue while this node is the sequencer of the default space: for commands, and as the
/// <see cref="Reconciler"/> decides. No space depends on it to serve. Thread-safe.</summary>
internal sealed class PoolController : IAsyncDisposable
{
    private static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan ElectionTime = TimeSpan.FromSeconds(4);

    // A slow sequencer hands over by itself, which the pool must not undo at once.
    private static readonly TimeSpan HandoverInterval = TimeSpan.FromMinutes(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Dictionary<string, long> _handedOverAt = [];
    private readonly ConcurrentDictionary<string, string> _announced = [];
    private readonly Wakeup _wakeup;
    private readonly IPoolNode _host;
    private readonly Action<LoggedEvent> _log;
    private readonly Task _running;
    private (CatalogueKeys Keys, Surveyor Surveyor)? _tenure;
    private ClusterView? _checked;

    public PoolController(IPoolNode host, Action<LoggedEvent> log)
    {
        (_host, _log, Stopping) = (host, log, _stop.Token);
        (_wakeup, Creations) = (new Wakeup(host.Time), new Creations(host.Time));
        host.Announced = node =>
        {
            if (_announced.TryAdd(node.Node.Name, node.Endpoint)) _wakeup.Signal();
        };
        _running = host.StartAsync(RunAsync);
    }

    /// <summary>Raised after a round that has found orphaned replicas.</summary>
    public event Action<PoolSurvey>? FoundOrphans;

    /// <summary>Raised after each survey of all spaces, and with null when this node is not the controller.</summary>
    public event Action<PoolSurvey?>? Surveyed;

    public CancellationToken Stopping { get; }

    /// <summary>The latest survey; null unless this node is the controller.</summary>
    public PoolSurvey? Latest { get; private set; }

    public Creations Creations { get; }

    private TimeSpan Idle => _host.Catalogue.Current.SurveyInterval;

    private bool HasWork =>
        _host.Catalogue.Current.Version > 0 || !_announced.IsEmpty || Latest is { Stopped.Count: > 0 };

    /// <summary>Surveys the pool, and commits the changes that follow from that.</summary>
    /// <param name="edit">Gives the changes.</param>
    /// <param name="adopts">See <see cref="NodeCall.Sync.Adopts"/>.</param>
    /// <param name="until">What the edit hopes to find. The survey is repeated for a few seconds until that holds,
    /// because a space between two views looks like one without a quorum.</param>
    /// <param name="only">A new space. The nodes then report their capacity and that space, and the last round's
    /// reports stand for the others, so that the cost does not grow with the pool.</param>
    /// <returns>The pool after the nodes have got them.</returns>
    /// <exception cref="RecoverKvException">This node cannot change the catalogue now, or the edit has
    /// refused.</exception>
    public async Task<PoolSurvey> EditAsync(
        Func<PoolSurvey, IEnumerable<CatalogueRecord>> edit, bool adopts = false, Func<PoolSurvey, bool>? until = null,
        Guid? only = null)
    {
        await _turn.WaitAsync(CancellationToken.None);
        try
        {
            var (keys, surveyor) = await LoadAsync() ?? throw new NotDoneException("this node is not the sequencer");
            var survey = await SurveyAsync(surveyor);
            for (var start = _host.Time.GetTimestamp();
                until?.Invoke(survey) == false && _host.Time.GetElapsedTime(start) < ElectionTime;)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), _host.Time, Stopping);
                survey = await SurveyAsync(surveyor);
            }

            await keys.RepairAsync(Stopping);
            var (changes, catalogue) = (edit(survey).ToList(), survey.Catalogue);
            if (catalogue.Version == 0 && changes.Count == 0) return survey;
            // Nodes first, because the records of spaces refer to them.
            changes.InsertRange(0, [.. survey.Nodes.Values.Select(node => node.Record).Where(node =>
                node != catalogue.Nodes.GetValueOrDefault(node.Name)
                && !changes.OfType<NodeRecord>().Any(other => other.Name == node.Name))]);
            if (changes.Count == 0) return survey;
            await keys.CommitAsync(changes, Stopping);
            foreach (var space in changes.OfType<SpaceRecord>()) Log(space);
            if (changes.Exists(record => record is SpaceRecord { Planned: not null })) _wakeup.Signal();
            return await SurveyAsync(surveyor);
        }
        finally
        {
            _turn.Release();
        }

        async Task<PoolSurvey> SurveyAsync(Surveyor surveyor)
        {
            var survey = Latest = await surveyor.RunAsync(adopts, only, Stopping);
            if (only is null) Surveyed?.Invoke(survey);
            return survey;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(IPoolNode.Quietly);
        _stop.Dispose();
    }

    /// <summary>Logs a warning of a command, whose client may be gone.</summary>
    public void Warn(string space, string text) =>
        _log(new LoggedEvent(LogEvents.SpaceWarning, $"space {space}: {text}", ("space", space)));

    private void Log(SpaceRecord space) => _log(new LoggedEvent(
        LogEvents.SpaceChanged,
        $"space {space.Name}: {space.Phase.ToString().ToLowerInvariant()}"
        + (space.Nodes.Length > 0 ? $" on {string.Join(", ", space.Nodes)}" : "")
        + (space.Leaving.Length > 0 ? $"; leaving {string.Join(", ", space.Leaving)}" : "")
        + (space.Kept?.Until is { } end ? $"; {space.Kept.Space.StoreId} is kept until {end.UtcDateTime:s}Z" : "")
        + (space.Planned is { } planned ? $"; will move to {string.Join(", ", planned)}" : ""),
        ("space", space.Name)));

    // Null unless this node is the sequencer.
    private async Task<(CatalogueKeys Keys, Surveyor Surveyor)?> LoadAsync()
    {
        Stopping.ThrowIfCancellationRequested();
        await _host.Loaded.WaitAsync(Stopping);
        var (view, status) = (_host.Root.View, await _host.Root.StatusAsync());
        if (status is not { IsSequencer: true, Cluster: var cluster })
        {
            if (status?.Sequencer is { } sequencer && sequencer != _host.Self) (_checked, _tenure) = (view, null);
            Latest = null;
            Surveyed?.Invoke(null);
            _announced.Clear();
            return null;
        }

        if (_tenure?.Keys.Cluster != cluster)
        {
            _tenure = (new CatalogueKeys(_host, cluster), new Surveyor(_host, cluster, _announced));
            Creations.Reset();
        }

        await _tenure.Value.Keys.LoadAsync(Stopping);
        _checked = view;
        return _tenure;
    }

    private async Task RunAsync()
    {
        var problems = new RepeatedProblem(LogEvents.CatalogueFailed, _log);
        for (var (pause, failures) = (Idle, 0); ;)
        {
            await _wakeup.PauseAsync(pause, Stopping);
            try
            {
                (pause, failures) = (await IsInChargeAsync() && await ReconcileAsync() ? Busy : Idle, 0);
            }
            catch (Exception e) when (!Stopping.IsCancellationRequested)
            {
                // A fail-over of the default space interrupts a round.
                if (++failures > 3 && _host.Catalogue.Current.Version > 0)
                    problems.Report($"Cannot manage the key spaces (will retry): {e.Message}");
            }
        }
    }

    // A cluster without spaces looks for a catalogue only once in each view, or when a node asks.
    private async Task<bool> IsInChargeAsync()
    {
        if (!HasWork && ReferenceEquals(_host.Root.View, _checked)) return false;
        await _turn.WaitAsync(CancellationToken.None);
        try
        {
            return await LoadAsync() is not null && HasWork;
        }
        finally
        {
            _turn.Release();
        }
    }

    // Returns whether there is more to do.
    private async Task<bool> ReconcileAsync()
    {
        var survey = await EditAsync(found =>
            [.. Creations.DeleteAbandoned(found), .. Reconciler.Decide(found, _host.Settings.Pool.AutoReplaceAfter)]);
        if (survey.Orphans.Count > 0 && _tenure is { Surveyor.AwaitsProof: false }) FoundOrphans?.Invoke(survey);
        foreach (var (name, at) in _handedOverAt)
        {
            if (_host.Time.GetElapsedTime(at) > HandoverInterval) _handedOverAt.Remove(name);
        }

        var (spaces, moves) =
            (survey.Catalogue.Spaces, Reconciler.Handovers(survey, s => !_handedOverAt.ContainsKey(s.Name)));
        foreach (var move in moves) _handedOverAt[move.Space] = _host.Time.GetTimestamp();
        await Task.WhenAll(moves.Select(
            move => _host.CallAsync(move.From, new NodeCall.HandOver(spaces[move.Space].Id, move.To), Stopping)));
        return moves.Count > 0 || spaces.Values.Any(space => space is not { Planned: null, Leaving: [] });
    }
}
