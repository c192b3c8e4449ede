using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.PoolSimulation;

/// <summary>A space with a quorum is out of service only for a time that does not depend on its quota. That time
/// counts while the default space is available, and begins again with each attempt to replace the space and each new
/// controller.</summary>
internal sealed class ServiceProperty(World world)
{
    /// <summary>In seconds, for up to 10 MB of data.</summary>
    public const double Bound = 75;

    private readonly Dictionary<Guid, (double Since, int Records, object View)> _outages = [];

    public double Longest { get; private set; }

    public void Tick()
    {
        var root = world.Root;
        foreach (var space in root.Records.Values)
        {
            if (space.Phase != SpacePhase.Open || !root.IsAvailable
                || world.Groups[space.Id] is not { IsServing: false, CouldServe: true } group)
            {
                _outages.Remove(space.Id);
                continue;
            }

            var records = root.Records.Values.Count(other => other.Name == space.Name);
            if (!_outages.TryGetValue(space.Id, out var outage) || outage.Records != records
                || !ReferenceEquals(outage.View, root.View))
                _outages[space.Id] = outage = (world.Now, records, root.View);
            Longest = Math.Max(Longest, world.Now - outage.Since);
            if (world.Now - outage.Since > Bound)
                world.Violate("an outage is bounded", $"{group} has a quorum, but has not served for {Bound} s");
        }
    }
}
