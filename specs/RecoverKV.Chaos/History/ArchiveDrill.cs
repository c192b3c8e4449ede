using System.Text.Json.Nodes;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.Load;
using RecoverKV.Client;

namespace RecoverKV.Chaos.History;

/// <summary>Gives the cluster an archive. After the run it restores random revisions, and compares each with the
/// changes that a watcher recorded, which are themselves checked against the acknowledged writes.</summary>
internal sealed class ArchiveDrill(string folder)
{
    private const int Restores = 10;

    private readonly string _url = Path.Combine(folder, "archive"), _keys = Path.Combine(folder, "archive.keys");

    /// <summary>Creates the key, and returns the nodes' settings. The journal of a chaos run keeps only about a second
    /// of writes, so the interval is short.</summary>
    public async Task<string> PrepareAsync()
    {
        await RunAsync("archive", "keygen", _keys);
        return $"\n  archive {{ url = \"{_url}\", key-file = \"{_keys}\", interval = 200ms }}";
    }

    /// <summary>Returns a summary for the report.</summary>
    public async Task<string> CheckAsync(WatchCheck watcher, Random random, List<string> violations)
    {
        // The delay that the manual states.
        await Task.Delay(TimeSpan.FromSeconds(5));
        var list = JsonNode.Parse(await RunAsync("archive", "list", _url, "--json"))!;
        var ranges = list["ranges"]!.AsArray()
            .Select(range => (From: (int)range!["from"]!["revision"]!, To: (int)range["to"]!["revision"]!)).ToList();
        if (ranges.LastOrDefault().To is var end && end < watcher.Revision)
            violations.Add($"the archive ends at revision {end}, but the cluster has reached {watcher.Revision}");
        var revisions = ranges.SelectMany(range => Enumerable.Range(range.From, range.To - range.From + 1))
            .Where(revision => revision <= watcher.CompleteUntil).ToArray();
        random.Shuffle(revisions);
        if (revisions.Length < Restores) violations.Add($"only {revisions.Length} revisions can be restored");
        var equal = 0;
        foreach (var revision in revisions.Take(Restores))
        {
            var differences = await RestoreAsync(revision);
            differences.SymmetricExceptWith(watcher.ValuesAt(revision));
            if (differences.Count == 0) equal++;
            else violations.Add($"the restore of revision {revision} differs in key {differences.First().Key}");
        }

        return $"{equal} of {Restores} random revisions restored equal to the history; {list["objects"]} objects, "
            + $"{list["snapshots"]} snapshots, {list["holes"]!.AsArray().Count} holes";
    }

    private static Task<string> RunAsync(params string[] arguments) =>
        Commands.RunAsync(Commands.Program("recoverkv", arguments));

    private async Task<HashSet<(int Key, long Value)>> RestoreAsync(int revision)
    {
        var (target, state) = (Path.Combine(folder, $"restored-{revision}"), new KeyValueState());
        await RunAsync("restore", _url, target, "--nodes", "r", "--key-file", _keys, "--revision", $"{revision}");
        CheckpointReader.Load(Path.Combine(target, "r", CheckpointFile.Name), state);
        HashSet<(int, long)> values = [];
        foreach (var record in state.Keys.Keys.Within(KeyRange.All, reverse: false).Select(state.Keys.Keys.Record))
        {
            if (Words.TryNumber(new Key(record.Key).ToString(), out var key))
                values.Add((key, Words.Number(record.Value.ToArray())));
        }

        return values;
    }
}
