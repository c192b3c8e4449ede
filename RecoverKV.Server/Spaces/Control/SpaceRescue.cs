using System.Collections.Concurrent;
using RecoverKV.Actors.Logs;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Handles <c>space rescue</c>, <c>pool adopt</c> and <c>space undo</c>, as <see cref="Revival"/> plans them.
/// Each makes a new space from the best replica of one that has no quorum, is orphaned or is kept. The result has new
/// ids, so it shares no peer, client or archive with replicas that may run elsewhere. An adoption is a rescue that
/// refuses to lose a write, and an undo adopts a kept space.</summary>
internal sealed class SpaceRescue(IPoolNode host, PoolController controller, Action<LoggedEvent> log)
    : CommandHandler(host, controller)
{
    private const int MaxAttempts = 3;

    private readonly SpaceCreation _creation = new(host, controller);
    private readonly RepeatedProblem _problems = new(LogEvents.CatalogueFailed, log);
    private Task _adopting = Task.CompletedTask;

    /// <summary>Starts to adopt the orphans that are complete, and whose names this pool has never used. Called by the
    /// controller only.</summary>
    public void AdoptComplete(PoolSurvey survey)
    {
        if (!_adopting.IsCompleted) return;
        // A failed attempt leaves a deleted record without a cluster id.
        var used = survey.Catalogue.ById.Values.GroupBy(space => space.Name).Where(records =>
            records.Count() >= MaxAttempts
            || records.Any(r => r.Phase != SpacePhase.Deleted || r.Cluster != Guid.Empty));
        var names = survey.Orphans.GroupBy(orphan => orphan.Space.Name)
            .Where(namesakes => namesakes.ToList() is [{ IsComplete: true }])
            .Select(namesakes => namesakes.Key).Except(used.Select(records => records.Key));
        var waiting = new ConcurrentQueue<string>(names);
        _adopting = Task.WhenAll(Host.StartAsync(AdoptAsync), Host.StartAsync(AdoptAsync));

        async Task AdoptAsync()
        {
            while (waiting.TryDequeue(out var name))
            {
                try
                {
                    var command = new PoolCommand.Adopt(name) { Token = Host.NewId(), SpaceId = Host.NewId() };
                    await RunAsync(command, Principal.Node);
                }
                catch (Exception e) when (!Controller.Stopping.IsCancellationRequested)
                {
                    _problems.Report($"Cannot adopt {name} (see `recoverkv pool adopt`): {e.Message}");
                }
            }
        }
    }

    public Task<PoolResult> RunAsync(PoolCommand.Revive command, Principal principal) => command.IsDryRun
        ? DryRunAsync(command with { SpaceId = Host.NewId() })
        : Controller.Creations.RunAsync(command.SpaceId, () => ReviveAsync(command, principal));

    private async Task<PoolResult> DryRunAsync(PoolCommand.Revive command)
    {
        var survey = await SurveyAsync(found => command is not PoolCommand.Rescue || !found.LacksLeader(command.Space));
        var revival = Revival.Begin(survey, command);
        var (source, displaced) = (await CountKeysAsync(survey, revival.Source), revival.Displaced?.Info);
        var (space, disk) = (revival with { Source = revival.Source with { Info = source } }).Plan(survey, command);
        return DryRunResult(new(displaced, source, displaced is null ? null : survey.KeptUntil), disk, space.Warnings);
    }

    private async Task<PoolResult> ReviveAsync(PoolCommand.Revive command, Principal principal)
    {
        // The new record stops the old replicas. Spares leave their former pool only for a command that is valid.
        await Controller.EditAsync(
            found => found.Catalogue.ById.ContainsKey(command.SpaceId) ? [] : [Revival.Begin(found, command).Space],
            until: found => !found.LacksLeader(command.Space));
        var space = _creation.NewSpace(command.SpaceId);
        var survey = await SurveyAsync();
        if (SourceOf(survey, space) is { IsRunning: true })
            survey = await Controller.EditAsync(_ => [], adopts: true);
        if (space.Phase == SpacePhase.Open) return SpaceCreation.ResultOf(survey, space);
        try
        {
            return await FinishAsync(command, principal, space, survey);
        }
        catch (SpaceException)
        {
            await Controller.EditAsync(found => found.Catalogue.ById[space.Id] is { Phase: SpacePhase.Restoring } failed
                ? [failed.Delete()]
                : []);
            throw;
        }
    }

    private static Orphan? SourceOf(PoolSurvey survey, SpaceRecord space) =>
        survey.Stopped.Find(found => found.Space.Id == (space.Source == Guid.Empty ? space.Replaces : space.Source));

    private static IEnumerable<SpaceRecord> Retire(
        PoolSurvey survey, SpaceRecord space, Orphan inspected, StoreFigures data, bool erases)
    {
        // An intact majority has every write, unless it is of orphans, which may be an old copy.
        if ((space.IsLossy || !inspected.Store.IsKept)
            && SourceOf(survey, space)?.Holders.Except(inspected.Holders).FirstOrDefault() is { } late)
            throw new SpaceException(SpaceError.Unavailable, $"{late} has returned with a replica; try again");
        if (space.Replaces != inspected.Space.Id)
            yield return SpaceCreation.Displace(survey, space, StoreState.Undone, erases: false);
        var source = inspected.Store with { Info = inspected.Store.Info with { Figures = data } };
        if (erases || !source.IsKept) yield return source.Retire(survey, StoreState.Replaced, erases);
    }

    private async Task<PoolResult> FinishAsync(
        PoolCommand.Revive command, Principal principal, SpaceRecord space, PoolSurvey survey)
    {
        var orphan = SourceOf(survey, space);
        var found = orphan is null ? [] : await InspectAsync(orphan);
        if (found is not [var (donor, best), ..]) throw Revival.NoData(command);
        var (old, newest) = (orphan!.Space, found.MaxBy(replica => replica.Remains.Epoch).Remains);
        var intact = found.Count(replica => replica.Remains.IsIntact);
        var loss = Revival.LossOf(command, survey, old, intact, newest.Members);
        var reached = _creation.ReachedBy(space, await ListArchiveAsync(space.Name));
        var isWhole = loss is null && !Revival.HasSuccessors(survey.Catalogue, space, old);
        var bump = new RevisionBump(command.Bump).Above(best.Figures, [reached], Host.Time.GetUtcNow(), isWhole);
        var note = loss is null ? null
            : $"{loss}; it has those of {donor} up to uid {best.Uid}, and its revision is {bump} higher";
        // An earlier controller has begun with the replicas that it has found.
        if (space.Nodes is [var first, ..] && (first != donor || space.IsLossy != loss is not null))
            throw new SpaceException(SpaceError.Unavailable, "the replicas have changed; repeat the command");

        var findings = new Revival.Findings([.. found.Select(one => one.Node)], newest.Members, best.Figures, note);
        await Controller.EditAsync(now => _creation.NewSpace(space.Id) is { Nodes: [] } one ? [Place(now, one)] : []);
        var prepare = _creation.PrepareOf(space.Id, default, principal) with
        {
            // `auth enable` does not check kept data.
            NeedsAuth = Host.Root.IsAuthEnabled && command is PoolCommand.Undo { RestoresUsers: false },
            Bump = bump,
            Source = new(old, newest.View),
            EndsLeases = true,
            WorkingBytes = 2 * best.Figures.MaxFileBytes,
        };
        return await _creation.OpenAsync(
            prepare, (now, opened) => Retire(now, opened, orphan, best.Figures, findings.IsErasedBy(command)));

        SpaceRecord Place(PoolSurvey now, SpaceRecord next)
        {
            var displaced = next.Replaces == old.Id ? null : NamedStore.Live(now, now.Catalogue.ById[next.Replaces]);
            return new Revival(next, orphan.Store, displaced).Plan(now, command, findings).Space;
        }
    }

    // As in an election, each replica drops the writes that the newest view does not have. The best comes first.
    private async Task<(string Node, Remains Remains)[]> InspectAsync(Orphan orphan)
    {
        var found = await Task.WhenAll(orphan.Holders.Select(node => AskAsync(node, null)));
        var newest = found.Select(replica => replica.Remains).MaxBy(remains => remains?.Epoch ?? 0);
        found = await Task.WhenAll(found.Select(
            r => r.Remains?.Epoch < newest?.Epoch ? AskAsync(r.Node, newest!.View) : Task.FromResult(r)));
        return
        [
            .. found.Where(r => r.Remains is not null).Select(r => (r.Node, Remains: r.Remains!))
                .OrderByDescending(r => (r.Remains.Uid, r.Remains.Epoch)).ThenBy(r => r.Node, StringComparer.Ordinal),
        ];

        async Task<(string Node, Remains? Remains)> AskAsync(string node, byte[]? view)
        {
            var response = await CallAsync(node, new NodeCall.Inspect(orphan.Space, view), NodeCalls.LongWork);
            return response.Failure is { } cause
                ? throw new SpaceException(
                    SpaceError.Unavailable, $"a replica cannot be read ({cause}); to go on without it, stop {node}")
                : (node, response.Remains);
        }
    }
}
