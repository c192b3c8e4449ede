using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

public sealed class KeyDryRunSpec
{
    [Theory]
    [InlineData("delete a --prefix", 0, ": 2 keys, with the prefix a")]
    [InlineData("delete a1", 0, ": 1 key, named a1")]
    [InlineData("delete a --prefix --json", 0, "\"keys\":2")]
    [InlineData("delete b --prefix", 1, ": 0 keys")]
    [InlineData("lease revoke 7", 0, ": 1 key, with the lease 7")]
    [InlineData("lease revoke 8", 1, "absent: lease 8")]
    [InlineData("compact 3", 0, "history before revision 3")]
    [InlineData("compact 99", 3, "Revision 99 does not exist yet")]
    [InlineData("txn", 0, ": 2 found", "\ndel a --prefix\nput b 1\n\n\n")]
    [InlineData("txn --json", 1, "\"deletes\":[{\"count\":1}]", "ver(\"a1\") = \"9\"\n\nput b 1\n\ndel a1\n\n")]
    public async Task A_dry_run_shows_what_would_go_and_keeps_it(string line, int code, string text, string input = "")
    {
        await using var cluster = new FakeCluster();
        foreach (var step in new[] { "lease grant 1h --id 7", "put a1 1 --lease 7", "put a2 2" })
            await CommandRun.OfAsync(cluster, step);

        var run = await CommandRun.OfAsync(cluster, $"{line} --dry-run", input);

        Assert.Equal(code, run.Code);
        Assert.Contains(text, run.Output + run.Error);
        Assert.Equal(CommandRun.Success("2\n"), await CommandRun.OfAsync(cluster, "scan --count-only"));
        Assert.Equal(CommandRun.Success("1\n"), await CommandRun.OfAsync(cluster, "scan --count-only --revision 2"));
    }
}
