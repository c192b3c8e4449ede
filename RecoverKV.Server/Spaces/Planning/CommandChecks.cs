using RecoverKV.Actors.Protocol;
using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>The checks that several commands share. They refuse a command with a <see cref="SpaceException"/>, and have
/// no state, clock or I/O.</summary>
internal static class CommandChecks
{
    public static SpaceException Invalid(string text) => new(SpaceError.Invalid, text);

    public static string ValidName(string name) => SpaceName.Check(name) is { } problem ? throw Invalid(problem)
        : name == SpaceName.Default
            ? throw Invalid("the default space is managed with `recoverkv member` and the nodes' settings")
        : name;

    public static SpaceRecord RequireSpace(this Catalogue catalogue, string name) =>
        catalogue.Spaces.GetValueOrDefault(ValidName(name))
        ?? throw new SpaceException(SpaceError.NotFound, $"{SpaceName.Unknown} \"{name}\"");

    public static SurveyedNode RequireNode(this PoolSurvey survey, string? name) =>
        survey.Nodes.GetValueOrDefault(name ?? "")
        ?? throw Invalid($"the pool has no node \"{Printable.Excerpt(name ?? "", 40)}\"; see `recoverkv pool list`");

    public static string[] RequireNodes(this PoolSurvey survey, string[] names) =>
        Array.ConvertAll(names, name => survey.RequireNode(name).Name);

    public static SpaceRecord RequireOpen(this SpaceRecord space) => space.Phase == SpacePhase.Open
        ? space
        : throw new SpaceException(
            SpaceError.Unavailable,
            $"the key space {space.Name} is still being "
            + (space.Replaces == Guid.Empty ? "created; wait, or delete it" : "replaced; wait"));

    public static void RequireFreeName(this PoolSurvey survey, string name, bool ignoresOrphans = false)
    {
        if (survey.Catalogue.Spaces.TryGetValue(name, out var other))
            throw new SpaceException(SpaceError.InUse, $"the key space {other.RequireOpen().Name} already exists");
        if (!ignoresOrphans && survey.Orphans.FirstOrDefault(orphan => orphan.Space.Name == name) is { } found)
            throw new SpaceException(
                SpaceError.InUse,
                $"an orphaned key space {name} has replicas on {string.Join(", ", found.Holders)}; use "
                + "`recoverkv pool adopt`, or delete it");
    }

    /// <summary>Checks that a live space stops when another one takes its name.</summary>
    public static void RequireStoppable(this PoolSurvey survey, SpaceRecord old)
    {
        var silent = old.Nodes.Union(old.Leaving).Where(node => !survey.Responds(node)).ToList();
        if (2 * silent.Count > old.Nodes.Length)
            throw new SpaceException(
                SpaceError.Unavailable,
                $"{string.Join(", ", silent)} cannot be reached, and may still serve {old.Name}; switch them off, and "
                + "add --force");
    }

    /// <summary>The record of a command's new space, without nodes.</summary>
    public static SpaceRecord NewRecord(this PoolSurvey survey, PoolCommand.NewSpace command, SpacePhase phase) =>
        command.SpaceId == Guid.Empty ? throw Invalid("a new space needs an id")
        : survey.Catalogue.ById.ContainsKey(command.SpaceId)
            ? throw new SpaceException(SpaceError.NotFound, "the space was deleted while it was being created")
        : new(command.SpaceId, ValidName(command.Space), phase, SpaceRecord.DefaultQuota, [])
        {
            ChangedBy = command.Token,
            ExpectedBytes = command is PoolCommand.BeginRestore { FileBytes: > 0 and var bytes } ? bytes : null,
        };

    public static SpaceRecord WithOptions(this PoolSurvey survey, SpaceRecord space, SpaceOptions? options)
    {
        if (options is null) return space;
        if (options.Replicas is < 1 or > RosterEditor.MaxNodes)
            throw Invalid($"expected 1 to {RosterEditor.MaxNodes} replicas, got {options.Replicas}");
        if (options.QuotaBytes is < SpaceRecord.MinQuota or > SpaceRecord.MaxQuota)
            throw Invalid($"expected a quota from 16MiB to 1TiB, got {options.QuotaBytes} bytes");
        if (options.RateLimit < 0 || options.UserRateLimit < 0) throw Invalid("a rate limit cannot be negative");
        if (options.EtcdPort is not 0 and { } port && survey.PortProblem(space, port) is { } problem) throw problem;
        return space with
        {
            Quota = options.QuotaBytes ?? space.Quota,
            EtcdPort = options.EtcdPort ?? space.EtcdPort,
            RateLimit = options.RateLimit ?? space.RateLimit,
            UserRateLimit = options.UserRateLimit ?? space.UserRateLimit,
        };
    }

    /// <summary>Why a space cannot have a port; null if it can. Nodes on one machine use consecutive ports, with room
    /// for further nodes. An overlap would lead the clients of one space to another.</summary>
    public static SpaceException? PortProblem(this PoolSurvey survey, SpaceRecord space, int port)
    {
        var reports = survey.Nodes.Values.Select(node => node.Report).OfType<NodeReport>().ToList();
        var width = reports.Max(report => report.PortOffset) is > 0 and var offset ? offset / 10 * 10 + 10 : 1;
        if (port < 1024 || port > 65536 - width)
            return Invalid($"expected a port from 1024 to {65536 - width}, got {port}");
        if (reports.SelectMany(report => report.Ports).Any(own => own >= port && own < port + width))
            return new SpaceException(SpaceError.InUse, $"port {port} collides with one of the nodes' own ports");
        var other = survey.Catalogue.Spaces.Values
            .FirstOrDefault(one => one.Name != space.Name && Math.Abs(one.EtcdPort - port) < width);
        return other is null ? null : new SpaceException(
            SpaceError.InUse,
            $"the key space {other.Name} has port {other.EtcdPort}"
            + (width > 1 ? $", and ports must be {width} apart because nodes share a machine" : ""));
    }
}
