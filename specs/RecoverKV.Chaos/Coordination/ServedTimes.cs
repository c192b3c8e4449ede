using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos.Coordination;

/// <summary>When the store was served: one sequencer led, in one epoch, and writes were acknowledged without a pause. A
/// new sequencer gives each lease its whole time again (R13): only within such a time one can say when it must
/// end.</summary>
internal sealed class ServedTimes
{
    /// <summary>Nanoseconds between two acknowledged writes.</summary>
    private const long MaxPause = 300_000_000;

    private readonly List<(long From, long To)> _times = [];

    public ServedTimes(IEnumerable<Sample> samples, IEnumerable<HistoryEntry> history)
    {
        var leaders = samples.Select(s => (s.At, Leader: s.Nodes.Where(n => n.IsSequencer).MaxBy(n => n.Epoch)))
            .Select(s => (s.At, s.Leader?.Node, s.Leader?.Epoch)).ToList();
        var next = 0;
        var (node, epoch) = ((string?)null, (long?)null);
        foreach (var at in history.Where(h => h.Uid != 0 && h.Outcome == Outcome.Applied).Select(h => h.Return).Order())
        {
            var isSame = _times.Count > 0 && at - _times[^1].To <= MaxPause;
            for (; next < leaders.Count && leaders[next].At <= at; next++)
            {
                isSame &= leaders[next].Node is not null && (leaders[next].Node, leaders[next].Epoch) == (node, epoch);
                (node, epoch) = (leaders[next].Node, leaders[next].Epoch);
            }

            if (isSame) _times[^1] = (_times[^1].From, at);
            else _times.Add((at, at));
        }
    }

    /// <summary>The longest such time between two moments, in nanoseconds.</summary>
    public long Longest(long from, long to) => _times.Count == 0
        ? 0
        : Math.Max(0, _times.Max(t => Math.Min(to, t.To) - Math.Max(from, t.From)));
}
