using System.Text;
using System.Text.Json;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Load;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos.History;

/// <summary>The whole store at the end of a run, held against the history.</summary>
internal static class Dump
{
    /// <summary>The numbers of all keys of the load, as the program dumps them.</summary>
    public static async Task<Dictionary<int, long>> TakeAsync(ChaosCluster cluster)
    {
        var text = await Commands.RunAsync(cluster.Network.AtClients(Commands.Program(
            "recoverkv", "dump", "--format", "ndjson", "--timeout", "60",
            "--contact", string.Join(',', cluster.Contacts))));
        var dump = new Dictionary<int, long>();
        foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            using var json = JsonDocument.Parse(line);
            if (Words.TryNumber(json.RootElement.GetProperty("key").GetString()!, out var key))
                dump.Add(
                    key, Words.Number(Encoding.ASCII.GetBytes(json.RootElement.GetProperty("value").GetString()!)));
        }

        return dump;
    }

    /// <summary>Every key that the history wrote is read once more, by a dump.</summary>
    public static IEnumerable<HistoryEntry> AsReads(
        IReadOnlyCollection<HistoryEntry> history, IReadOnlyDictionary<int, long> dump, long call, long @return)
    {
        var uids = new Dictionary<long, long>();
        foreach (var entry in history.Where(h => h.Outcome != Outcome.Unknown && !h.IsEtcd))
        {
            for (var i = 0; i < entry.Actions.Length; i++)
            {
                var action = entry.Actions[i];
                if (action.Observed != 0) uids[action.Observed] = entry.Seen![i];
                if (action.Kind == ActionKind.Put && entry.Outcome == Outcome.Applied) uids[action.Value] = entry.Uid;
            }
        }

        return history.SelectMany(h => h.Actions).Select(a => a.Key).Union(dump.Keys).Select(key =>
        {
            var value = dump.GetValueOrDefault(key);
            return new HistoryEntry(0, call, @return, Outcome.Applied, 0,
                [new KeyAction(ActionKind.Get, key, Observed: value)], [uids.GetValueOrDefault(value)]);
        });
    }

    /// <summary>Keys whose last acknowledged write is neither in the dump nor followed by another that may explain
    /// it.</summary>
    public static IEnumerable<string> Missing(
        IReadOnlyCollection<HistoryEntry> history, IReadOnlyDictionary<int, long> dump)
    {
        var writes = history.Where(h => h.Outcome == Outcome.Applied)
            .SelectMany(h => h.Actions.Select(a => (h.Revision, h.Uid, Action: a)))
            .Where(w => w.Action.Kind is ActionKind.Put or ActionKind.Delete)
            .GroupBy(w => w.Action.Key).ToDictionary(g => g.Key, g => g.MaxBy(w => (w.Revision, w.Uid)));
        var unsure = history.Where(h => h.Outcome == Outcome.Unknown).SelectMany(h => h.Actions)
            .GroupBy(a => a.Key).ToDictionary(g => g.Key, g => g.ToList());
        foreach (var (key, (revision, _, last)) in writes)
        {
            var value = dump.GetValueOrDefault(key);
            if (value == (last.Kind == ActionKind.Put ? last.Value : 0)) continue;
            var others = unsure.GetValueOrDefault(key) ?? [];
            var explained = value == 0
                ? others.Any(a => a.Kind == ActionKind.Delete)
                : others.Any(a => a.Kind == ActionKind.Put && a.Value == value);
            if (!explained)
                yield return $"key {key}: the dump has {value}, "
                    + $"its last acknowledged write is {last.Value} in revision {revision}";
        }
    }
}
