using System.CommandLine;
using System.Text.Json;
using RecoverKV.Host;
using RecoverKV.Host.Help;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary><c>--json</c>. The expected objects use single quotes, and # for a uid or a time.</summary>
public sealed class JsonOutputSpec
{
    private const string Metadata = "'uid':#,'createRevision':2,'modRevision':2,'version':1,'lease':7";

    [Theory]
    [InlineData("get k", 0, "{'key':'k','value':'1'," + Metadata + "}")]
    [InlineData("get 6b --hex", 0, "{'key':'6b','value':'31'," + Metadata + "}")]
    [InlineData("get k --available", 0, "{'key':'k','value':'1','uid':#}")]
    [InlineData("get k --prefix", 0, "{'key':'k','value':'1','lease':7}", "{'keyBase64':'a/8=','valueBase64':'/g=='}")]
    [InlineData("get absent", 1)]
    [InlineData("put new v", 0, "{'uid':#,'revision':4}")]
    [InlineData("put k v --prev-kv", 0, "{'uid':#,'revision':4,'previous':'1'}")]
    [InlineData("del k --prev-kv", 0, "{'deleted':1,'uid':#,'revision':4,'previous':'1'}")]
    [InlineData("del k --prefix", 0, "{'deleted':2,'uid':#,'revision':4}")]
    [InlineData("cas new v --absent", 0, "{'succeeded':true,'uid':#,'revision':4}")]
    [InlineData("cas k v --absent", 1, "{'succeeded':false,'currentUid':#}")]
    [InlineData("incr k", 0, "{'sum':2}")]
    [InlineData("scan", 0, "{'key':'k','value':'1','lease':7}", "{'keyBase64':'a/8=','valueBase64':'/g=='}")]
    [InlineData("scan --keys-only", 0, "{'key':'k'}", "{'keyBase64':'a/8='}")]
    [InlineData("scan --count-only", 0, "{'count':2}")]
    [InlineData(
        "watch --revision 2 --limit 1", 0,
        "{'revision':2,'event':'put','key':'k','value':'1','createRevision':2,'version':1,'lease':7}")]
    [InlineData(
        "txn", 0,
        "{'succeeded':true,'uid':#,'revision':4,'responses':[{'request':'get','count':1,'items':[{'key':'k',"
        + "'value':'1'," + Metadata + "}],'more':false},{'request':'put','items':[],'more':false}]}")]
    [InlineData("lease grant 1.5m --id 8", 0, "{'lease':8,'ttl':90}")]
    [InlineData("lease list", 0, "{'lease':7,'ttl':3600,'left':#}")]
    [InlineData("lease keep-alive 7 --once", 0, "{'lease':7,'ttl':3600,'left':#}")]
    [InlineData("lease show 7 --keys", 0, "{'lease':7,'ttl':3600,'left':#,'items':[{'key':'k'}],'more':false}")]
    [InlineData("lease revoke 7", 0, "{'lease':7}")]
    [InlineData("compact 2", 0, "{'revision':2}")]
    [InlineData("partition n1 --off", 0, "{'node':'n1'}")]
    public async Task Each_result_is_one_object_on_one_line(string line, int code, params string[] objects)
    {
        await using var cluster = new FakeCluster();
        await CommandRun.OfAsync(cluster, "lease grant 1h --id 7");
        await CommandRun.OfAsync(cluster, "put k 1 --lease 7");
        await CommandRun.OfAsync(cluster, "put 6bff fe --hex");
        var run = await CommandRun.OfAsync(cluster, $"{line} --json", "\nget k\nput t v\n\n\n");
        Assert.Equal(code, run.Code);
        var pattern = string.Concat(objects.Select(o => o + "\n"))
            .Replace('\'', '"').Replace("[", @"\[").Replace("#", "[0-9.]*[1-9][0-9]*");
        Assert.Matches($@"\A{pattern}\z", run.Output);
    }

    [Fact]
    public async Task Certs_names_the_files_that_it_wrote()
    {
        using var folder = new TemporaryFolder();
        var run = await CommandRun.OfAsync(["certs", folder.Path, "--client", "app", "--days", "90d", "--json"]);
        Assert.True(run.Code == ExitCode.Done, run.Error);
        var objects = run.Output.TrimEnd().Split('\n').Select(line => JsonElement.Parse(line)).ToList();
        Assert.Equal(["client", "ca"], objects.Select(o => o.GetProperty("role").GetString()));
        Assert.All(objects, o => Assert.True(File.Exists(o.GetProperty("file").GetString())));
    }

    [Fact]
    public void Every_command_with_a_result_has_the_option()
    {
        using var terminal = new TestTerminal();
        var without = Leaves(Cli.NewProgram(terminal.Terminal)).Where(c => c.Options.All(o => o.Name != "--json"));
        Assert.Empty(without.Select(ShowHelpAction.PathOf).Except(
            ["up", "node", "shell", "help", "completion", "load", "dump"]));

        static IEnumerable<Command> Leaves(Command command) =>
            command.Subcommands.Count == 0 ? [command] : command.Subcommands.Where(c => !c.Hidden).SelectMany(Leaves);
    }
}
