using RecoverKV.Host.Commands.Options;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

public sealed class LeaseIdsSpec
{
    private const string Digits = "1000000000000010";

    [Theory]
    [InlineData("10", 10L)]
    [InlineData("010", 10L)]
    [InlineData("0x10", 16L)]
    [InlineData("0000000000000010", 16L)]
    [InlineData("694d77aa9e38260f", 0x694d77aa9e38260f)]
    [InlineData("-000000000000010", -16L)]
    [InlineData(Digits, 1000000000000010)]
    [InlineData("30d", null)]
    [InlineData("0x", null)]
    [InlineData("ffffffffffffffff", null)]
    public void An_id_is_decimal_unless_it_is_marked_or_printed_by_etcdctl(string text, long? id) =>
        Assert.Equal(id, LeaseIds.Parse(text));

    [Fact]
    public async Task Every_command_reads_the_id_that_etcdctl_prints()
    {
        const string id = "0000000000000010";
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(
            cluster, "shell",
            $"lease grant 60 --id 10\nlease grant 60 --id {id}\nput a 1 --lease {id}\nput c 1 --lease 10\n");

        var txn = await CommandRun.OfAsync(cluster, "txn", $"lease(\"a\") = \"{id}\"\n\nput b 1 --lease={id}\n\n\n");
        var shown = await CommandRun.OfAsync(cluster, $"lease show {id} --keys");
        await CommandRun.OfAsync(cluster, $"lease revoke {id}");

        Assert.Equal(0, txn.Code);
        Assert.Matches(@"\A16\s.*\na\nb\n\z", shown.Output);
        Assert.Equal("c\t1\n", (await CommandRun.OfAsync(cluster, "scan --include-leased")).Output);
    }

    [Theory]
    [InlineData($"lease revoke {Digits}", "")]
    [InlineData($"lease keep-alive {Digits} --once", "")]
    [InlineData($"put a 1 --lease {Digits}", "")]
    [InlineData("shell", $"lease revoke {Digits}\n")]
    [InlineData("txn", $"\nput a 1 --lease {Digits}\n\n\n")]
    [InlineData("txn", $"lease(\"a\") != \"{Digits}\"\n\nput a 1\n\n\n")]
    public async Task Sixteen_digits_are_refused_only_while_etcdctl_prints_a_lease_like_that(string line, string input)
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(cluster, "shell", $"lease grant 60 --id {Digits}\nlease grant 60 --id 0x{Digits}\n");
        var writes = cluster.Requests.Count();

        var refused = await CommandRun.OfAsync(cluster, line, input);

        Assert.Matches($"write 0x{Digits} for .* etcdctl .*, or 0x38d7ea4c6800a for", refused.Error);
        Assert.Equal((2, writes), (refused.Code, cluster.Requests.Count()));
        Assert.Equal(0, (await CommandRun.OfAsync(cluster, $"lease revoke 0x{Digits}")).Code);
        Assert.Equal(0, (await CommandRun.OfAsync(cluster, line, input)).Code);
    }
}
