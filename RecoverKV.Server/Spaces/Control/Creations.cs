using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Finds the new spaces whose creation was interrupted. Only the client's command can finish a space, because
/// it has the administrator and the backup. No client has used such a space, so it can be deleted.
/// Thread-safe.</summary>
internal sealed class Creations(TimeProvider time)
{
    // A client sends its command again to a new controller. A backup may come from a pipe that stalls, but
    // a space that is being replaced must not wait for that.
    private static readonly TimeSpan Founding = TimeSpan.FromSeconds(15), Restoring = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly List<Guid> _running = [];
    private readonly Dictionary<Guid, long> _idle = [];

    /// <summary>Runs a step of a space's creation.</summary>
    public async Task<T> RunAsync<T>(Guid space, Func<Task<T>> step)
    {
        lock (_gate)
        {
            _running.Add(space);
            _idle.Remove(space);
        }

        try
        {
            return await step();
        }
        finally
        {
            lock (_gate) _running.Remove(space);
        }
    }

    /// <summary>Starts all times again, because another controller may have run steps.</summary>
    public void Reset()
    {
        lock (_gate) _idle.Clear();
    }

    /// <summary>The records that delete abandoned spaces.</summary>
    /// <param name="survey">The pool.</param>
    /// <param name="wantedName">The name of a new space, for which an empty one gives way at once.</param>
    public List<SpaceRecord> DeleteAbandoned(PoolSurvey survey, string? wantedName = null)
    {
        lock (_gate)
        {
            var idle = survey.Catalogue.Spaces.Values
                .Where(space => space.Phase != SpacePhase.Open && !_running.Contains(space.Id)).ToList();
            foreach (var id in _idle.Keys.Except(idle.Select(space => space.Id)).ToList()) _idle.Remove(id);
            foreach (var space in idle) _idle.TryAdd(space.Id, time.GetTimestamp());
            return [.. idle.Where(IsDue).Select(GiveUp)];
        }

        // A node that is down may know that an uncertain space has opened, so its replicas stay as orphans.
        SpaceRecord GiveUp(SpaceRecord space) => survey.Catalogue.IsCertain(space)
            ? space.Delete()
            : space.Delete() with { Kept = new(space, StoreState.Orphaned, survey.Now, null) };

        bool IsDue(SpaceRecord space) => space.IsBeingFounded
            ? space.Name == wantedName || time.GetElapsedTime(_idle[space.Id]) >= Founding
            : time.GetElapsedTime(_idle[space.Id]) >= (space.Replaces == Guid.Empty ? Restoring : Founding);
    }
}
