using System.Text.Json.Nodes;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.Load;
using RecoverKV.Chaos.Network;
using RecoverKV.Chaos.S3;
using RecoverKV.Client;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.History;

/// <summary>Gives the cluster an archive on a real S3 server behind a faulty proxy. After the run it restores random
/// revisions, and compares each with the changes that a watcher recorded, which are themselves checked against the
/// acknowledged writes.</summary>
internal sealed class ArchiveDrill(string folder, IChaosNetwork network) : IAsyncDisposable
{
    private const int Restores = 10, PageSize = 1000;
    private const string Url = $"s3://{S3Server.Bucket}/chaos";

    private readonly string _keys = Path.Combine(folder, "archive.keys");
    private readonly string _credentials = Path.Combine(folder, "archive.credentials");
    private ReportingProcess? _s3;
    private volatile S3Traffic? _traffic;

    private string Address => field ??= $"{network.Host(0)}:{Ports.Next()}";

    /// <summary>Starts S3 beside the clients, creates the key, and returns the nodes' settings.</summary>
    public async Task<string> PrepareAsync(TimeSpan time)
    {
        _s3 = ReportingProcess.Start<S3Traffic>(
            network.AtClients(Commands.Program("recoverkv-chaos", "s3", Address, _credentials)),
            (_, traffic) => _traffic = traffic);
        await Commands.RunAsync(Commands.Program("recoverkv", "archive", "keygen", _keys));
        await Poll.TryUntilAsync(() => _traffic is not null || _s3.HasEnded);
        if (_traffic is null) throw new ChaosException($"the S3 server, SeaweedFS's weed, did not start: {_s3.Error}");
        // The log must outgrow one page of a listing, although faults stop the uploads for much of the time.
        var interval = Math.Clamp((int)(time.TotalMilliseconds / (6 * PageSize)), 1, 1000);
        return $$"""

            archive {
              url = "{{Url}}", key-file = "{{_keys}}", interval = {{interval}}ms
              s3 { endpoint = "http://{{Address}}", credentials-file = "{{_credentials}}" }
            }
            """;
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _s3, null) is not { } s3) return;
        await s3.EndAsync(Poll.Limit);
        await s3.DisposeAsync();
    }

    /// <summary>Returns a summary for the report.</summary>
    public async Task<string> CheckAsync(WatchCheck watcher, Random random, List<string> violations)
    {
        // The delay that the manual states.
        await Task.Delay(TimeSpan.FromSeconds(5));
        var list = JsonNode.Parse(await RunAsync("archive", "list", Url, "--json"))!;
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

        await DisposeAsync();
        if (_traffic!.LaterPages == 0) violations.Add($"no listing had a second page, with {list["objects"]} objects");
        return $"{equal} of {Restores} random revisions restored equal to the history; {list["objects"]} objects, "
            + $"{list["snapshots"]} snapshots, {list["holes"]!.AsArray().Count} holes; {_traffic.Requests} requests, "
            + $"{_traffic.LaterPages} of them for a further page of a listing";
    }

    /// <summary>Dumps the latest point of a key space to a file.</summary>
    public Task DumpAsync(string space, Guid cluster, string file) =>
        RunAsync("dump", file, "--from", Url, "--space", space, "--cluster", $"{cluster}");

    private Task<string> RunAsync(params string[] arguments) => Commands.RunAsync(network.AtClients(Commands.Program(
        "recoverkv",
        [.. arguments, "--key-file", _keys, "--s3-endpoint", $"http://{Address}", "--s3-credentials-file", _credentials])));

    private async Task<HashSet<(int Key, long Value)>> RestoreAsync(int revision)
    {
        var (target, state) = (Path.Combine(folder, $"restored-{revision}"), new KeyValueState());
        await RunAsync("restore", Url, target, "--nodes", "r", "--revision", $"{revision}");
        using (var file = CheckpointFile.Open(Path.Combine(target, "r", CheckpointFile.Name))) file.Load(state);
        HashSet<(int, long)> values = [];
        foreach (var record in state.Keys.Keys.Within(KeyRange.All, reverse: false).Select(state.Keys.Keys.Record))
        {
            if (Words.TryNumber(new Key(record.Key).ToString(), out var key))
                values.Add((key, Words.Number(record.Value.ToArray())));
        }

        return values;
    }
}
