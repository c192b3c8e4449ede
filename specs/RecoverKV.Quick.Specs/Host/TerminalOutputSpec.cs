using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Host.LocalCluster;
using RecoverKV.Server.Monitoring;
using RecoverKV.Specs.Client;
using Spectre.Console;

namespace RecoverKV.Specs.Host;

/// <summary>What reaches a terminal: no control characters from the data, and a table that fits.</summary>
public sealed class TerminalOutputSpec
{
    private const string Key = "k\e[2J", Value = "\e]0;title\a\r\u009b\u202e";
    private const string ShownKey = @"k\x1b[2J", ShownValue = @"\x1b]0;title\x07\r\u009b\u202e";

    [Theory]
    [InlineData("00081b7f", @"\x00\x08\x1b\x7f")]
    [InlineData("610d0a0962", @"a\r\n\tb")]
    [InlineData("c280c29fc2a0", "\\u0080\\u009f\u00a0")]
    [InlineData("9bff", @"\x9b\xff")]
    [InlineData("c09b", @"\xc0\x9b")]
    [InlineData("e28041e280", @"\xe2\x80A\xe2\x80")]
    [InlineData("eda080", @"\xed\xa0\x80")]
    [InlineData("e280aee281a6e2808fd89ce280a8", @"\u202e\u2066\u200f\u061c\u2028")]
    [InlineData("c3a4e697a5f09f91a9e2808df09f92bb5c", "ä日👩\u200d💻\\")]
    public void Controls_and_invalid_bytes_are_escaped_and_text_is_not(string hex, string shown) =>
        Assert.Equal(shown, Printable.Escape(Convert.FromHexString(hex)));

    [Theory]
    [InlineData($"get {Key}", "", $"{ShownValue}\n")]
    [InlineData("get k --prefix", "", $"{ShownKey}\n{ShownValue}\n")]
    [InlineData($"put {Key} new --prev-kv", "", $"old {ShownValue}\n")]
    [InlineData($"del {Key} --prev-kv", "", $"old {ShownValue}\n")]
    [InlineData("scan", "", $"{ShownKey}\t{ShownValue}\n")]
    [InlineData("del k --prefix --prev-kv", "", $"{ShownKey}\n{ShownValue}\n")]
    [InlineData("scan --keys-only", "", $"{ShownKey}\n")]
    [InlineData("scan --format csv", "", $"{ShownKey},\"{ShownValue}\"\n")]
    [InlineData("watch --revision 2 --limit 1", "", $"2 put {ShownKey} {ShownValue}\n")]
    [InlineData("txn", "\nget k --prefix\n\n\n", $"{ShownKey}\n{ShownValue}\n")]
    [InlineData("lease show 7 --keys", "", $"{ShownKey}\n")]
    [InlineData("shell", "scan\n", $"{ShownKey}\t{ShownValue}\n")]
    public async Task A_terminal_gets_keys_and_values_escaped(string line, string input, string end)
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(cluster, "lease grant 1h --id 7");
        await CommandRun.OfAsync(cluster, $"put {Key} {Value} --lease 7");
        var run = await CommandRun.OfAsync(cluster, line, input, onTerminal: true);
        Assert.Equal(0, run.Code);
        Assert.EndsWith(end, run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pipe_gets_every_byte()
    {
        await using var cluster = new FakeCluster();
        byte[] all = [.. Enumerable.Range(0, 256).Select(i => (byte)i)];
        await CommandRun.OfAsync(cluster, $"put 6b {Convert.ToHexString(all)} --hex");
        using var pipe = new TestTerminal();
        Assert.Equal(0, await TestedCli.RunAsync(["get", "k", "--contact", cluster.ContactPoints[0]], pipe.Terminal));
        Assert.Equal([.. all, (byte)'\n'], pipe.OutputBytes);
    }

    [Fact]
    public async Task A_value_keeps_its_lines_on_a_terminal_only_where_it_stands_alone()
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(cluster, "put k a\n\tb");
        Assert.Equal("a\n\tb\n", (await CommandRun.OfAsync(cluster, "get k", onTerminal: true)).Output);
        var put = await CommandRun.OfAsync(cluster, "put k c --prev-kv", onTerminal: true);
        Assert.EndsWith("\nold a\\n\tb\n", put.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Json_on_a_terminal_has_no_controls_and_keeps_its_meaning()
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(cluster, $"put k {Value}\u007f");
        var output = (await CommandRun.OfAsync(cluster, "get k --json", onTerminal: true)).Output;
        Assert.All(output.TrimEnd('\n'), c => Assert.InRange(c, ' ', '~'));
        Assert.Equal($"{Value}\u007f", JsonElement.Parse(output).GetProperty("value").GetString());
    }

    [Fact]
    public async Task Errors_are_escaped()
    {
        await using var cluster = new FakeCluster();
        Assert.Equal($"recoverkv: absent: {ShownKey}\n", (await CommandRun.OfAsync(cluster, $"get {Key}")).Error);
    }

    [Fact]
    public void What_a_node_reports_cannot_add_a_row_or_move_the_cursor()
    {
        var node = Node(1, 10) with { Status = Node(1, 10).Status! with { Reason = "a\nb\e[2J" } };
        var table = StatusText.OfCluster(new StatusOverview([node.Status!]));
        Assert.EndsWith(@"a b\x1b[2J" + "\n", table, StringComparison.Ordinal);
        var lines = Draw([node], "c\e[2J");
        Assert.Equal([@"node1: a b\x1b[2J", @"c\x1b[2J"], lines[2..4]);
    }

    [Theory]
    [InlineData(123_456, 2)]
    [InlineData(123_456_789, 2)]
    [InlineData(long.MaxValue, 1)]
    public void The_table_of_up_shows_whole_numbers_within_80_columns(long uid, int times)
    {
        var lines = Draw([.. Enumerable.Range(1, 9).Select(i => Node(i, uid))], "notice");
        Assert.All(lines, line => Assert.InRange(line.Length, 0, 80));
        Assert.Equal("notice", lines[10]);
        foreach (var (i, line) in lines[1..10].Index())
        {
            var cells = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            Assert.Equal($"node{i + 1}", cells[0]);
            Assert.Equal(times, cells.Count(cell => cell == $"{uid}"));
            Assert.Contains($"{uid - 1}", cells);
            Assert.Contains("ZOMBIE", cells);
            Assert.Equal(i == 0, cells.Contains("sequencer"));
        }
    }

    private static string[] Draw(NodeSnapshot[] nodes, string notice)
    {
        using var output = new StringWriter();
        var console = AnsiConsole.Create(
            new AnsiConsoleSettings { Ansi = AnsiSupport.No, Out = new AnsiConsoleOutput(output) });
        console.Profile.Width = 80;
        console.Write(LiveTable.Draw(nodes, [notice], "footer"));
        return output.ToString().ReplaceLineEndings("\n").Split('\n');
    }

    private static NodeSnapshot Node(int number, long uid) => new()
    {
        Id = $"node{number}",
        Address = $"127.0.0.1:6400{number}",
        Pid = 4_194_304,
        Mode = NodeMode.Zombie,
        Status = new NodeStatus(0, "", "127.0.0.1", 1, 1, NodeMode.Zombie, 1234, number == 1, null, uid, uid, 0, 0)
            with
        { Gap = uid - 1 },
    };
}
