using System.Globalization;
using RecoverKV.Chaos.Cluster;

namespace RecoverKV.Chaos.Etcd;

/// <summary>A node never answers with a revision that it has not applied: the serializable read that follows a response
/// is not older. A restart between the two exempts the read, because a node may then serve what its disk has.</summary>
/// <param name="Checked">The reads that the rule applies to.</param>
/// <param name="Exempt">How many more were too close to a restart.</param>
internal sealed record ReadBackCheck(IReadOnlyList<ReadBack> Checked, int Exempt)
{
    private const int Shown = 10;

    /// <summary>The reads that were older, or that there was none to check.</summary>
    public IEnumerable<string> Violations => Checked.Count == 0
        ? ["no response of etcd's API was followed by a serializable read"]
        : Checked.Where(read => read.Found < read.Answered).Take(Shown).Select(Describe);

    public static ReadBackCheck Of(IReadOnlyCollection<ReadBack> reads, IEnumerable<Restart> restarts)
    {
        var byNode = restarts.ToLookup(restart => restart.Node);
        List<ReadBack> kept =
            [.. reads.Where(read => !byNode[read.Node].Any(r => r.Earliest <= read.Return && r.Latest >= read.Call))];
        return new ReadBackCheck(kept, reads.Count - kept.Count);
    }

    private static string Describe(ReadBack read) => string.Create(
        CultureInfo.InvariantCulture,
        $"node{read.Node} answered {read.Method} with revision {read.Answered}, and then a serializable read with "
        + $"{(read.Found == 0 ? "\"future revision\"" : $"revision {read.Found}")}");
}
