using System.Text.RegularExpressions;
using RecoverKV.Client;
using RecoverKV.Host.Shell;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

public sealed class HistoryCommandsSpec
{
    [Theory]
    [InlineData("history a/ --prefix --limit 2", 0, "7 created a/1|6 deleted 3 keys", "continue with --before 6")]
    [InlineData("history a/1 --before 6 --diff", 0, "4 changed a/1|- x|+ z|2 created a/1|+ x", "the first write")]
    [InlineData("history a/ --prefix --rev 6", 0, "6 deleted 3 keys|deleted a/1|deleted a/2|deleted a/lock", "")]
    [InlineData("history b", 1, "", "found no changes")]
    [InlineData("history a/1 --revision 99", 3, "", "does not exist yet")]
    [InlineData("history a/1 --key-file f", 2, "", "--key-file requires --from")]
    [InlineData(
        "revert a/ --prefix --revision 6", 1,
        "skipped a/1: changed since|skipped a/lock: leased|restored 1, deleted 0, skipped 2", "--prefix --revision 8")]
    [InlineData("revert a/ --prefix --to-revision 3", 0, "restored 2, deleted 0, skipped 0", "one atomic transaction")]
    [InlineData("revert a/lock --revision 6", 1, "skipped a/lock: leased|restored 0, deleted 0, skipped 1", "")]
    [InlineData("revert a/ --revision 6", 1, "", "revision 6 changed no key named a/")]
    [InlineData("revert a/1", 2, "", "exactly one of")]
    [InlineData("revert a/1 --to-time noon", 2, "", "--to-time: expected")]
    [InlineData("revert  --prefix --to-revision 1", 2, "", "use --all-keys")]
    [InlineData(
        "history a/2 --limit 1 --diff --json", 0,
        "{'revision':6,'time':null,'user':null,'author':'anonymous','cause':'request','created':0,'changed':0,"
        + "'deleted':1,'firstKey':'a/2'}|{'revision':6,'change':'deleted','key':'a/2','previous':'y'}|"
        + "{'oldestRevision':1,'oldestTime':null,'newestRevision':7,'more':true}", "")]
    [InlineData(
        "revert a/ --prefix --to-revision 5 --json", 0,
        "{'targetRevision':5,'atomic':true,'restored':2,'deleted':0,'changed':0,'leased':1,"
        + "'skipped':[{'key':'a/lock','reason':'leased'}],'firstRevision':8,'lastRevision':8}", "")]
    public async Task A_command_prints_its_result(string line, int code, string lines, string error)
    {
        await using var cluster = await AfterMistakeAsync();

        var run = await CommandRun.OfAsync(cluster, line);

        Assert.Contains(error, run.Error);
        Assert.Equal((code, lines), (run.Code, Shorten(run.Output)));
    }

    [Fact]
    public async Task A_dry_run_lists_the_plan_and_a_compacted_revision_points_to_the_archive()
    {
        await using var cluster = await AfterMistakeAsync();

        var dry = await CommandRun.OfAsync(cluster, "revert a/ --prefix --revision 6 --dry-run");
        await CommandRun.OfAsync(cluster, "compact 6");

        Assert.Matches("puts +a/2\n +skips +a/1: changed since\n +skips +a/lock: leased", dry.Output);
        Assert.Contains("add --from URL", (await CommandRun.OfAsync(cluster, "revert a/2 --revision 6")).Error);
        Assert.Contains("after revision 6", (await CommandRun.OfAsync(cluster, "history a/2")).Error);
        Assert.Equal(CommandRun.Success("a/1\tfixed\n"), await CommandRun.OfAsync(cluster, "scan"));
    }

    [Theory]
    [InlineData("app/")]
    [InlineData("a b;$(c)\"")]
    [InlineData("it's\\")]
    [InlineData("--yes")]
    [InlineData("a\n9 \u001b[2J\u202e")]
    public async Task The_command_that_a_delete_prints_takes_it_back_and_keys_stay_text(string prefix)
    {
        await using var cluster = new FakeCluster();
        Task<CommandRun> RunAsync(params string[] all) => CommandRun.OfAsync(["-c", cluster.ContactPoints[0], .. all]);
        await RunAsync("put", "--", prefix + "1", "\u001b[2J\r");

        var hint = (await RunAsync("delete", "--prefix", "--", prefix)).Error;
        var revert = await CommandRun.OfAsync([.. WordSplitter.Split(hint.TrimEnd().Split(": recoverkv ")[1])]);

        Assert.Equal("restored 1, deleted 0, skipped 0\n", revert.Output);
        Assert.Matches(@"\A([ -~]+\n){7}\z", hint + (await RunAsync("history", "--all-keys", "--diff")).Output);
    }

    [Fact]
    public async Task The_shell_has_both_commands_for_its_own_key_space()
    {
        await using var cluster = await AfterMistakeAsync();

        var run = await CommandRun.OfAsync(
            cluster, "shell", "revert a/1 --revision 7 --space b\nrevert a/2 --revision 6\nhistory a/2 --limit 1\n");

        Assert.Equal("restored 1, deleted 0, skipped 0|8 created a/2", Shorten(run.Output));
        Assert.Contains("has space): revert a/2 --revision 8\n", run.Error);
    }

    [Theory]
    [InlineData("a/1", 1000, "undo +with `revert` until 2")]
    [InlineData("a/", 1000, "with `revert`.*\n.*skips keys with a lease")]
    [InlineData("a/t", 1000, "undo +not possible\n.*with a lease")]
    [InlineData("a/1", 0, "undo +not possible\n.*has no space")]
    public async Task The_dry_run_of_a_delete_says_what_cannot_be_reverted(string prefix, long bytes, string pattern)
    {
        await using var cluster = await AfterMistakeAsync();
        await CommandRun.OfAsync(cluster, "put a/t 1 --ttl 1h");
        cluster.Room = new UndoRoom(bytes, 300);

        var run = await CommandRun.OfAsync(cluster, $"delete {prefix} --prefix --dry-run");

        Assert.Matches(pattern, run.Output + run.Error);
    }

    private static string Shorten(string output) => string.Join(
        '|',
        Regex.Replace(output, @" +\(unknown\) +\(anonymous\) +", " ").Replace('"', '\'')
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries));

    private static async Task<FakeCluster> AfterMistakeAsync()
    {
        var cluster = new FakeCluster();
        await CommandRun.OfAsync(
            cluster, "shell",
            "put a/1 x\nput a/2 y\nput a/1 z\nput a/lock me --ttl 1h\ndelete a/ --prefix\nput a/1 fixed\n");
        return cluster;
    }
}
