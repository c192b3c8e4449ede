using RecoverKV.Actors.State;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>The point to restore: at most one of these, or else the latest.</summary>
internal sealed record Target(long? Uid = null, long? Revision = null, DateTimeOffset? Time = null);

/// <summary>Rebuilds a cluster's state at a point. It reaches exactly that point or fails. If an object is bad, or is
/// deleted meanwhile, it plans again without it. Not thread-safe.</summary>
/// <param name="archive">The archive.</param>
/// <param name="progress">Receives the current step, and the share of it that is done.</param>
/// <param name="warn">Receives the bad objects that others have made up for, and doubts about a time.</param>
internal sealed class ArchiveReader(ClusterArchive archive, Action<string, double> progress, Action<string> warn)
{
    /// <summary>How many segments are read at once.</summary>
    public const int SegmentsAhead = 8;

    private ObjectName? _reading;
    private long? _beforeHole;

    /// <summary>Whether the command has the option <c>--uid</c>, which errors may then suggest.</summary>
    public bool SuggestsUid { get; init; } = true;

    /// <summary>Whether an earlier point gets the users and roles of the latest one, if that has authentication
    /// enabled. Nobody who was locked out in between then gets in again.</summary>
    public bool KeepsLatestUsers { get; init; }

    /// <summary>Returns the state, and the last uid that the archive has.</summary>
    /// <exception cref="ArchiveException">The point cannot be restored.</exception>
    public async Task<(Replay Replay, long NewestUid)> ReadAsync(Target target, CancellationToken cancellation)
    {
        // First, so that only one state is in memory at a time.
        var (users, problem) =
            KeepsLatestUsers && target != new Target() ? await LatestUsersAsync(cancellation) : default;
        var read = await ReadPointAsync(target, cancellation);
        if (problem is not null) warn($"the latest changes of the users are missing, so check them: {problem}");
        if (users is { IsEnabled: true } && users.Revision > read.Replay.State.Access.Revision)
            read.Replay.State.TakeLater(users);
        return read;
    }

    // Damage near the end is a reason to restore an earlier point. The last good point then tells the most.
    private async Task<(AccessState? Users, string? Problem)> LatestUsersAsync(CancellationToken cancellation)
    {
        var reader = new ArchiveReader(archive, progress, _ => { }) { SuggestsUid = false };
        try
        {
            return ((await reader.ReadPointAsync(new Target(), cancellation)).Replay.State.Access, null);
        }
        catch (ArchiveException e)
        {
            var last = reader._beforeHole is { } uid ? await reader.ReadPointAsync(new(uid), cancellation) : default;
            return (last.Replay?.State.Access, e.Message);
        }
    }

    private async Task<(Replay Replay, long NewestUid)> ReadPointAsync(Target target, CancellationToken cancellation)
    {
        var inventory = await Inventory.ReadAsync(archive, cancellation);
        if (inventory.Snapshots.Count == 0)
            throw new ArchiveException($"the snapshot of cluster {archive.Cluster} is missing, or not complete yet");
        var (newest, revision) = (inventory.Newest, target.Revision ?? long.MaxValue);
        if (target.Uid > newest.Uid || target.Revision > newest.Revision)
            throw new ArchiveException($"the archive ends before that point, at {newest}");
        var uid = target.Time is { } time ? await UidAtAsync(inventory, time.ToUnixTimeMilliseconds(), cancellation)
            : target.Uid ?? (target.Revision is null ? newest.Uid : long.MaxValue);

        var (excluded, problems) = (new HashSet<string>(), new List<string>());
        while (true)
        {
            var chain = Plan(inventory, uid, revision, problems.FirstOrDefault());
            await archive.CompareAsync(inventory.Overlaps(chain.Start.Uid, Math.Min(uid, chain.End.Uid)), cancellation);
            try
            {
                var replay = await ReplayAsync(chain, uid, revision, cancellation);
                foreach (var problem in problems) warn($"{problem}; other objects were used instead");
                return (replay, newest.Uid);
            }
            catch (BadObjectException e)
            {
                problems.Add(e.Message);
                excluded.Add(_reading!.Path);
                // Retention may have replaced the chain.
                if (problems.Count == 1) inventory = await Inventory.ReadAsync(archive, cancellation);
                inventory = inventory.Without(excluded);
            }
        }
    }

    private Chain Plan(Inventory inventory, long uid, long revision, string? problem)
    {
        var snapshot = inventory.Snapshots.LastOrDefault(name => name.End.Uid <= uid && name.End.Revision <= revision)
            ?? throw (problem is null ? TooEarly(inventory) : new ArchiveException(problem));
        List<SegmentName> segments = [];
        var chain = new Chain(snapshot, segments);
        using var following = inventory.Following(snapshot.End.Uid).GetEnumerator();
        while (chain.End.Uid < uid && chain.End.Revision < revision)
            segments.Add(following.MoveNext() ? following.Current : throw InHole(inventory, chain.End, problem));
        return chain;
    }

    private static ArchiveException TooEarly(Inventory inventory) =>
        new($"the archive starts after that point, at {inventory.Snapshots[0].End}");

    private ArchiveException InHole(Inventory inventory, Point end, string? problem = null)
    {
        _beforeHole = end.Uid;
        return new(
            $"{problem ?? inventory.DescribeGap(end)}. The last point before it is {end}"
            + (SuggestsUid ? $"; use --uid {end.Uid} for that" : ""));
    }

    // The last mark at or before the time. The search starts at the object that is nearest in time, so that objects
    // from a node with a wrong clock do not mislead it.
    private async Task<long> UidAtAsync(Inventory inventory, long time, CancellationToken cancellation)
    {
        var point = inventory.Objects.Where(name => name.End.Time <= time)
            .MaxBy(name => (name.End.Time, name.End.Uid))?.End ?? throw TooEarly(inventory);
        foreach (var next in inventory.Following(point.Uid))
        {
            if (next.End.Time > time) return await UidWithinAsync(inventory, point, next, time, cancellation);
            point = next.End;
        }

        if (point.Time < time && point.Uid < inventory.Newest.Uid) throw InHole(inventory, point);
        if ((time - point.Time) / 1000 is > 5 and var seconds)
            warn($"the archive ends {seconds} s before that time; either nothing was written, or uploads had stopped");
        return point.Uid;
    }

    private async Task<long> UidWithinAsync(
        Inventory inventory, Point before, SegmentName name, long time, CancellationToken cancellation)
    {
        try
        {
            var marks = (await archive.ReadAsync(name, cancellation)).Marks;
            var uid = Math.Max(before.Uid, marks.LastOrDefault(mark => mark.Time <= time)?.Uid ?? 0);
            if (marks.FirstOrDefault(mark => mark.Uid > uid) is var next and (null or { IsCoarse: true }))
                warn($"uids {uid + 1} to {next?.Uid ?? name.End.Uid} are left out, but have no exact time and may be "
                    + "older than that time; use --revision or --uid to include them");
            return uid;
        }
        catch (BadObjectException e)
        {
            throw InHole(inventory, before, e.Message);
        }
    }

    private async Task<Replay> ReplayAsync(Chain chain, long uid, long revision, CancellationToken cancellation)
    {
        var replay = new Replay(archive);
        _reading = chain.Snapshot;
        await replay.LoadAsync(chain.Snapshot, share => progress("reading the snapshot", share), cancellation);
        await foreach (var (name, read) in ReadAhead.Of(chain.Segments, SegmentsAhead, archive.ReadAsync, cancellation))
        {
            if (replay.State.Revision >= revision) break;
            _reading = name;
            replay.Apply(name, await read, uid, revision);
            progress("replaying the log", (double)(name.End.Uid - chain.Start.Uid) / (chain.End.Uid - chain.Start.Uid));
        }

        return replay;
    }
}
