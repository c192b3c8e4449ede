using System.Collections.Concurrent;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Pool;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>
/// Makes a new space from the best replica of one that has no quorum or is orphaned. The result has new ids, so it
/// shares no peer, client or archive with replicas that may run elsewhere. An adoption is a rescue that refuses to lose
/// a write. Thread-safe.
/// </summary>
internal sealed class SpaceRescue(IPoolNode host, PoolController controller, Action<LoggedEvent> log)
{
    private const long DefaultBump = 1_000_000_000;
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
        var names = survey.Orphans.DistinctBy(orphan => orphan.Space.Name).Where(orphan => orphan.IsComplete)
            .Select(orphan => orphan.Space.Name).Except(used.Select(records => records.Key));
        var waiting = new ConcurrentQueue<string>(names);
        _adopting = Task.WhenAll(host.StartAsync(AdoptAsync), host.StartAsync(AdoptAsync));

        async Task AdoptAsync()
        {
            while (waiting.TryDequeue(out var name))
            {
                try
                {
                    await RunAsync(new PoolCommand(PoolAction.Adopt, host.NewId(), name) { SpaceId = host.NewId() });
                }
                catch (Exception e) when (!controller.Stopping.IsCancellationRequested)
                {
                    _problems.Report($"Cannot adopt {name} (see `recoverkv pool adopt`): {e.Message}");
                }
            }
        }
    }

    public Task<PoolResult> RunAsync(PoolCommand command) => controller.Creations.RunAsync(command.SpaceId, async () =>
    {
        // The new record stops the old replicas. Spares leave their former pool only for a command that is valid.
        await controller.EditAsync(
            found => found.Catalogue.ById.ContainsKey(command.SpaceId) ? [] : [Begin(found, command)],
            until: found => !found.LacksLeader(command.Space));
        var space = _creation.NewSpace(command);
        var survey = await controller.EditAsync(_ => []);
        if (survey.Orphans.Any(orphan => orphan.Space.Id == space.Replaces && orphan.IsRunning))
            survey = await controller.EditAsync(_ => [], adopts: true);
        if (space.Phase == SpacePhase.Open) return new PoolResult { Spaces = [survey.Describe(space)] };
        try
        {
            return await FinishAsync(command, space, survey);
        }
        catch (SpaceException)
        {
            await controller.EditAsync(found => found.Catalogue.ById[space.Id] is { Phase: SpacePhase.Restoring } failed
                ? [failed.Delete()]
                : []);
            throw;
        }
    });

    private static SpaceRecord Begin(PoolSurvey survey, PoolCommand command)
    {
        CatalogueEditor.RequireUpgraded(survey);
        var from = CatalogueEditor.Checked(command.Space);
        var name = CatalogueEditor.Checked(command.To ?? from);
        if (command is { Action: PoolAction.Rescue, To: null }
            && survey.Catalogue.Spaces.TryGetValue(from, out var old))
        {
            if (survey.LeaderOf(CatalogueEditor.RequireOpen(old)) is not null)
                throw new SpaceException(SpaceError.Invalid, $"the key space {from} has a quorum, and needs no rescue");
        }
        else
        {
            old = survey.Orphans.FirstOrDefault(orphan => orphan.Space.Name == from && !orphan.IsBeingReplaced)?.Space
                ?? throw new SpaceException(SpaceError.NotFound, $"no node has an orphaned key space \"{from}\"");
            CatalogueEditor.RequireFree(survey, name, ignoresOrphans: name == from);
        }

        var editor = new CatalogueEditor(survey, command);
        var space = editor.SuccessorOf(old) with { Name = name };
        return space with
        {
            Quota = space.Quota > 0 ? space.Quota : CatalogueEditor.DefaultQuota,
            EtcdPort = editor.PortProblem(space, space.EtcdPort) is null ? space.EtcdPort : 0,
        };
    }

    // The donor comes first. A rescue goes on with fewer replicas if the pool has no nodes for more.
    private static SpaceRecord Place(PoolSurvey survey, SpaceRecord space, string[] holders, int replicas)
    {
        var placement = new Placement(survey);
        List<string> nodes =
            [.. holders.Where((node, i) => i == 0 || survey.Nodes.GetValueOrDefault(node)?.IsCandidate == true)];
        while (nodes.Count < replicas && placement.Choose(space, nodes) is { } next) nodes.Add(next);
        return space with { Nodes = [.. nodes.Take(replicas)] };
    }

    private async Task<PoolResult> FinishAsync(PoolCommand command, SpaceRecord space, PoolSurvey survey)
    {
        var orphan = survey.Orphans.FirstOrDefault(found => found.Space.Id == space.Replaces);
        var found = orphan is null ? [] : await InspectAsync(orphan, SpaceFounding.TimeFor(space));
        if (found is not [var (donor, best), ..])
            throw new SpaceException(
                SpaceError.Unavailable,
                $"no running node has data of {command.Space}; start one that has, or restore it from a backup");
        var (old, newest) = (orphan!.Space, found.MaxBy(replica => replica.Remains.Epoch).Remains);
        var intact = found.Count(replica => replica.Remains.IsIntact);
        var loss = 2 * intact > newest.Members ? null
            : $"only {intact} of the {newest.Members} replicas of {old.Name} are present and intact, so its last "
                + "writes may be missing";
        if (loss is not null && command.Action == PoolAction.Adopt)
            throw new SpaceException(SpaceError.Unavailable, $"{loss}; add its nodes, or use `recoverkv space rescue`");
        if (space.Nodes is [var first, ..] && first != donor)
            throw new SpaceException(SpaceError.Unavailable, "the replicas have changed; repeat the command");

        var replicas = old.Target.Length > 0 ? old.Target.Length : newest.Members;
        var quota = old.Quota > 0 ? old.Quota : Math.Max(CatalogueEditor.MinQuota, 2 * best.UsedBytes);
        string[] holders = [.. found.Select(replica => replica.Node)];
        await controller.EditAsync(now => _creation.NewSpace(command) is { Nodes: [] } waiting
            ? [Place(now, (waiting with { Quota = quota }).Using(best.UsedBytes), holders, replicas)]
            : []);
        var bump = command.Bump > 0 || loss is null ? command.Bump : DefaultBump;
        var prepare = new NodeCall.Prepare(space.Id, bump, null, null, false, null) { Source = new(old, newest.View) };
        var result = await _creation.OpenAsync(command, prepare, orphan.Holders);
        string?[] notes =
        [
            loss is null ? null
                : $"{loss}; it has those of {donor} up to uid {best.Uid}, and its revision is {bump} higher",
            result.Spaces![0].Replicas.Count < replicas
                ? $"the pool has no nodes for {replicas} replicas; add some, and use `recoverkv space set --replicas`"
                : null,
            space.EtcdPort != old.EtcdPort ? $"its etcd port {old.EtcdPort} is taken, so it has none" : null,
        ];
        return result with { Warnings = [.. notes.OfType<string>()] };
    }

    // As in an election, each replica drops the writes that the newest view does not have. The best comes first.
    private async Task<(string Node, Remains Remains)[]> InspectAsync(Orphan orphan, TimeSpan timeout)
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
            var response = await host.CallAsync(
                host.Catalogue.Find(node), new NodeCall.Inspect(orphan.Space, view), timeout, controller.Stopping);
            return response.Failure is { } cause
                ? throw new SpaceException(
                    SpaceError.Unavailable, $"a replica cannot be read ({cause}); to go on without it, stop {node}")
                : (node, response.Remains);
        }
    }
}
