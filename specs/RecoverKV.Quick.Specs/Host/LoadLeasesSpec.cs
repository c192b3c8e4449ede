using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

public sealed class LoadLeasesSpec
{
    private const string Warning = "warning: the input shows a lease or TTL for \"a/lock\"";

    [Theory]
    [InlineData("scan a/ --revision 4 --format ndjson", Warning + " and 1 more")]
    [InlineData("get a/ --prefix --json", Warning + " and 1 more")]
    [InlineData("get a/lock --json", Warning + ";")]
    [InlineData("dump --format ndjson --include-leased", Warning)]
    [InlineData("scan a/ --revision 4", "which tsv does not show")]
    [InlineData("scan a/ --format csv", "which csv does not show")]
    public async Task An_export_and_its_load_do_not_make_a_lock_permanent_without_a_warning(string line, string warning)
    {
        await using var cluster = new FakeCluster();
        string[] steps = ["lease grant 1h --id 7", "put a/k 1", "put a/lock 2 --lease 7", "put a/t 3 --ttl 1h"];
        foreach (var step in steps) await CommandRun.OfAsync(cluster, step);

        var export = await CommandRun.OfAsync(cluster, line);
        var load = await CommandRun.OfAsync(cluster, "load -", export.Output);

        Assert.Equal((0, 0), (export.Code, load.Code));
        Assert.Contains(warning, export.Error + load.Error);
    }

    [Theory]
    [InlineData("key,value,TTL\nb,1,\nc,1,0\na/lock,2,30\n")]
    [InlineData("lease\tkey\tvalue\n0\tb\t1\n7\ta/lock\t2\n")]
    [InlineData("""[{"key":"b","value":"1","Session":null},{"key":"a/lock","value":"2","Session":"adf4"}]""")]
    [InlineData("""{"key":"a/lock","value":"2","lease":-4}""", "--literal", "--format", "ndjson")]
    public async Task Every_format_with_further_fields_can_show_a_lease(string input, params string[] options) =>
        Assert.Contains(Warning + ";", (await CommandRun.OfAsync(["load", "-", "--dry-run", .. options], input)).Error);
}
