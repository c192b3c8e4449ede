using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.KeyHistory;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>How <c>history</c> helps a person to find a change.</summary>
public sealed class HistorySearchSpec
{
    private static readonly DateTimeOffset Start = new(2026, 3, 1, 14, 30, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("", true, "33..62 32 2..31")]
    [InlineData(" --limit 1", true, "33..62")]
    [InlineData(" --by (anonymous)", true, "33..62 2..31")]
    [InlineData(" --by bob --limit 1", true, "32")]
    [InlineData(" --by bob --limit 1", false, "32")]
    [InlineData(" --by (anonymous) --before 34 --limit 2", false, "33 31")]
    [InlineData(" --since 2026-03-01T14:30:03.9Z", true, "33..62 32 31 30")]
    [InlineData(" --since 2026-03-01T15:30:06+01:00", false, "62 61 60")]
    [InlineData(" --limit 2", false, "62 61")]
    [InlineData(" --limit 1 --diff", true, "62")]
    [InlineData(" --revision 40", true, "40")]
    public async Task Filters_and_the_limit_apply_to_the_lines(string options, bool onTerminal, string revisions)
    {
        await using var cluster = await AfterTwoLoadsAsync();

        var run = await CommandRun.OfAsync(cluster, $"history a/ --prefix{options}", onTerminal: onTerminal);

        Assert.Equal(revisions, string.Join(
            ' ', run.Output.Split('\n').Select(line => line.Split(' ')[0]).Where(word => word.Length > 0)));
    }

    [Fact]
    public async Task A_run_says_what_it_did_and_where_the_list_continues()
    {
        await using var cluster = await AfterTwoLoadsAsync();

        var run = await CommandRun.OfAsync(cluster, "history a/ --prefix --limit 1", onTerminal: true);
        var json = await CommandRun.OfAsync(cluster, "history a/ --prefix --limit 1 --json", onTerminal: true);

        Assert.Equal(
            "33..62  2026-03-01T14:30:03Z  (anonymous)  30 revisions in 3 s of a/0 and other keys: 30 changed\n",
            run.Output);
        Assert.Contains("continue with --before 33", run.Error);
        Assert.StartsWith("{\"revision\":62,", json.Output);
    }

    [Theory]
    [InlineData("history a/", true)]
    [InlineData("history a/ --revision 5", true)]
    [InlineData("history a/ --by bob", true)]
    [InlineData("history a/ --by carol", false)]
    [InlineData("history a/ --since 1m", false)]
    [InlineData("history b/", false)]
    public async Task The_prefix_is_suggested_only_where_it_finds_something(string line, bool isSuggested)
    {
        await using var cluster = await AfterTwoLoadsAsync();

        var run = await CommandRun.OfAsync(cluster, line);

        Assert.Equal((1, "", isSuggested), (run.Code, run.Output, run.Error.Contains("add --prefix")));
    }

    [Fact]
    public async Task A_diff_shows_leases_and_TTLs()
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(
            cluster, "shell", "lease grant 60 --id 7\nput k v\nput k v --ttl 1h\nput k v --lease 7\ndelete k\n");

        var text = await CommandRun.OfAsync(cluster, "history k --diff");
        var json = await CommandRun.OfAsync(cluster, "history k --diff --json");

        Assert.Equal(
            ["    @ had lease 7", "    @ had a TTL, has lease 7", "    @ had no lease or TTL, has a TTL"],
            text.Output.Split('\n').Where(line => line.Contains('@')));
        Assert.Matches("(?s)\"previousLease\":7}.*\"lease\":7}", json.Output);
    }

    [Theory]
    [InlineData("same keys", "1..50 51..100")]
    [InlineData("same keys, then one twice", "1..49 50..100")]
    [InlineData("pause", "1..50 51..100")]
    [InlineData("user", "1..50 51..100")]
    [InlineData("delete", "1..99 100")]
    [InlineData("one key", "1..100")]
    public async Task A_run_ends_where_another_can_be_told_from_it(string difference, string lines) =>
        Assert.Equal(lines, string.Join(' ', await Fold(100, entry => difference switch
        {
            "same keys" => entry with { FirstKey = $"{entry.Revision % 50}" },
            "same keys, then one twice" =>
                entry with { FirstKey = entry.Revision > 98 ? "k" : $"{entry.Revision % 49}" },
            "pause" when entry.Revision > 50 => entry with { Time = Start.AddSeconds(2) },
            "user" when entry.Revision > 50 => entry with { User = "bob" },
            "delete" when entry.Revision == 100 => entry with { Created = 0, Deleted = 99 },
            "one key" => entry with { FirstKey = "counter" },
            _ => entry,
        }).Reverse().ToListAsync()));

    [Fact]
    public async Task Short_and_slow_runs_and_those_without_times_are_not_folded()
    {
        Assert.Equal(HistoryRun.MinRevisions - 1, await Fold(HistoryRun.MinRevisions - 1, it => it).CountAsync());
        Assert.Equal(100, await Fold(100, it => it with { Time = Start.AddMinutes(it.Revision) }).CountAsync());
        Assert.Equal(100, await Fold(100, it => it with { Time = null }).CountAsync());
    }

    [Fact]
    public async Task No_line_spans_two_loads_that_take_several_lines_each() => Assert.Equal(
        ["200001..300000", "150001..200000", "50001..150000", "1..50000"],
        await Fold(300_000, it => it with { FirstKey = $"{it.Revision % 150_000}" }).ToListAsync());

    [Fact]
    public async Task An_endless_run_has_a_first_line() => Assert.Equal(
        $"{int.MaxValue - HistoryRun.MaxRevisions + 1}..{int.MaxValue}",
        await Fold(int.MaxValue, it => it).FirstAsync());

    private static IAsyncEnumerable<string> Fold(int count, Func<HistoryEntry, HistoryEntry> change) => HistoryRun
        .FoldAsync(AsyncEnumerable.Range(0, count).Select(i => new HistoryLine(
            change(new(count - i, Start, "ann", ChangeCause.Request, 1, 0, 0, $"{i}")),
            AsyncEnumerable.Empty<KeyChange>())))
        .Select(line => line.Run is { } run ? $"{line.Entry.Revision}..{run.Last}" : $"{line.Entry.Revision}");

    // Ten revisions take a second. Revision 32 is Bob's.
    private static async Task<FakeCluster> AfterTwoLoadsAsync()
    {
        var cluster = new FakeCluster();
        var load = string.Concat(Enumerable.Range(0, 30).Select(i => $"put a/{i} v\n"));
        await CommandRun.OfAsync(cluster, "shell", $"{load}put a/bob v\n{load}");
        cluster.Intercept = (_, message, send) =>
        {
            if (message is not ScanRequest { History: not null } request) return false;
            var reply = cluster.Scan(request);
            var entries = reply.History!.Entries
                .Select(it => it with { Time = Start.AddSeconds(it.Revision / 10) })
                .Select(it => it.Revision == 32 ? it with { User = "bob", Author = ChangeAuthor.User } : it);
            send(reply with { History = reply.History with { Entries = [.. entries] } });
            return true;
        };
        return cluster;
    }
}
