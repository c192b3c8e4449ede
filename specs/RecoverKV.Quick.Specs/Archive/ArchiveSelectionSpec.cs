using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Archive;

/// <summary>A store is KIND:START-END, in minutes. It is live or deleted in this pool, an ancestor's, or foreign. A
/// purged one is deleted, and has no archive.</summary>
public sealed class ArchiveSelectionSpec
{
    private const long Minute = 60_000;

    [Theory]
    [InlineData("deleted:0-10 live:20-30", null, 1)]
    [InlineData("deleted:0-10 live:20-30", 5, 0)]
    [InlineData("deleted:0-10 live:20-30", 15, 0)]
    [InlineData("deleted:0-10 live:20-30", 40, 1)]
    [InlineData("deleted:0-10 foreign:20-30", null, 0)]
    [InlineData("ancestor:0-10 live:20-30", 15, 0)]
    [InlineData("ancestor:0-10 ancestor:20-30 live:40-50", 25, 1)]
    [InlineData("ancestor:0-10 foreign:20-30 live:40-50", 5, 0)]
    [InlineData("live:0-10 foreign:20-30", 25, 0)]
    [InlineData("deleted:0-10 deleted:20-30", null, null)]
    [InlineData("deleted:0-25 live:20-30", 22, null)]
    [InlineData("ancestor:0-30 ancestor:20-30 live:40-50", 25, null)]
    [InlineData("ancestor:0-10 foreign:20-30 live:40-50", 25, null)]
    [InlineData("foreign:0-10 live:20-30", 5, null)]
    [InlineData("deleted:0-10 purged:12-18 live:20-30", 15, null)]
    [InlineData("deleted:0-10 live:20-20000", 15, null)]
    public void A_name_and_a_time_resolve_only_if_they_mean_one_store(string stores, int? minute, int? expected)
    {
        var (selection, all) = (new ArchiveSelection("a", [], []), new List<Generation>());
        foreach (var parts in stores.Split(' ').Select(store => store.Split(':', '-')))
        {
            var (kind, id) = (parts[0], Guid.NewGuid());
            var times = Array.ConvertAll(parts[1..], text => Minute * long.Parse(text, provider: null));
            var phase = kind is "live" or "ancestor" ? SpacePhase.Open : SpacePhase.Deleted;
            var records = kind switch { "foreign" => [], "ancestor" => selection.Inherited, _ => selection.Own };
            records.Add(new SpaceRecord(id, "a", phase, 0, []) { Cluster = id });
            if (kind == "purged") continue;
            all.Add(new Generation(new ClusterArchive(null!, "a", id, null!), new(1, 1, times[0]), new(2, 2, times[1]))
            {
                SnapshotSpan = TimeSpan.FromMilliseconds(times[1] - times[0]),
            });
        }

        Assert.Equal(expected is { } index ? all[index] : null, selection.Choose(all, minute * Minute));
    }
}
