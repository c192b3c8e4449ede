using RecoverKV.Chaos.History;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos.Etcd;

/// <summary>How many operations of a history went through etcd's API, by their outcome.</summary>
internal sealed record EtcdUse(int Writes, int Refused, int Reads, int Unknown)
{
    /// <summary>A history without a successful write or read proves nothing about that API.</summary>
    public IEnumerable<string> Lacks => Writes > 0 && Reads > 0
        ? []
        : [$"only {Writes} writes and {Reads} reads succeeded through etcd's API"];

    public static EtcdUse Of(IEnumerable<HistoryEntry> history)
    {
        var operations = history.Where(h => h.IsEtcd).Select(h => h.ToOperation()).ToLookup(o => o.Outcome);
        return new EtcdUse(
            operations[Outcome.Applied].Count(o => o.IsWrite), operations[Outcome.Refused].Count(),
            operations[Outcome.Applied].Count(o => !o.IsWrite), operations[Outcome.Unknown].Count());
    }
}
