using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

public sealed class PreviousValueSpec
{
    [Theory]
    [InlineData("put k new", false)]
    [InlineData("put k new --json", false)]
    [InlineData("put k new --ttl 1h", false)]
    [InlineData("delete k", false)]
    [InlineData("delete k --json", false)]
    [InlineData("delete k --prefix", false)]
    [InlineData("delete k --dry-run", false)]
    [InlineData("cas k new --absent", false)]
    [InlineData("cas k new --absent --json", false)]
    [InlineData("incr k", false)]
    [InlineData("history k", false)]
    [InlineData("revert k --to-revision 1 --dry-run", false)]
    [InlineData("txn", false, "\nput k new\n\n\n")]
    [InlineData("txn --json", false, "\ndelete k\n\n\n")]
    [InlineData("txn --dry-run", false, "\ndelete k --prev-kv\n\n\n")]
    [InlineData("put k new --prev-kv", true)]
    [InlineData("put k new --ttl 1h --previous --json", true)]
    [InlineData("delete k --prev-kv", true)]
    [InlineData("delete k --prefix --prev-kv", true)]
    [InlineData("delete k --prefix --prev-kv --json", true)]
    public async Task A_stored_value_is_printed_only_if_it_is_asked_for(string line, bool isPrinted, string input = "")
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(cluster, "put k hunter2");

        var run = await CommandRun.OfAsync(cluster, line, input);

        Assert.NotEqual(2, run.Code);
        Assert.Equal(isPrinted, (run.Output + run.Error).Contains("hunter2", StringComparison.Ordinal));
    }
}
