using System.Text.RegularExpressions;
using RecoverKV.Host.Deployment.FromEtcd;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary>The move knows the flags and the files of etcd as it is shipped.</summary>
public sealed partial class StockEtcdSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    [GeneratedRegex(@"(?m)(?<=^\s+--)[a-z0-9-]+")]
    private static partial Regex Flag { get; }

    public void Dispose() => _folder.Dispose();

    [ProgramFact("etcdutl", SourceEtcd.NewerRemedy)]
    public async Task Each_flag_in_the_help_of_etcd_3_4_and_3_5_is_classified()
    {
        foreach (var program in new[] { "etcd", SourceEtcd.Newer("etcd") })
        {
            var (_, help) = await Programs.RunAsync(new(program, ["--help"]));
            var names = Flag.Matches(help).Select(match => match.Value).ToList();
            Assert.True(names.Count > 70, help);
            Assert.Empty(UnknownOf(names));
        }
    }

    [Fact]
    public void Each_flag_that_etcd_3_6_adds_is_classified()
    {
        const string names = """
            bootstrap-defrag-threshold-megabytes compact-hash-check-time compaction-batch-limit
            compaction-sleep-interval corrupt-check-time discovery-cacert discovery-cert discovery-dial-timeout
            discovery-endpoints discovery-insecure-skip-tls-verify discovery-insecure-transport discovery-keepalive-time
            discovery-keepalive-timeout discovery-key discovery-password discovery-request-timeout discovery-token
            discovery-user distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate
            distributed-tracing-service-name downgrade-check-time enable-distributed-tracing
            experimental-snapshot-catchup-entries feature-gates log-format max-learners memory-mlock
            peer-skip-client-san-verification snapshot-catchup-entries warning-apply-duration
            warning-unary-request-duration watch-progress-notify-interval
            """;

        Assert.Equal("invented", Assert.Single(UnknownOf($"{names} invented".ReplaceLineEndings(" ").Split(' '))));
    }

    // An absolute path is found whatever the PATH is.
    [ProgramFact("/etc/default/etcd", SourceEtcd.Remedy)]
    public async Task Debians_unit_is_read_only_together_with_its_environment_file()
    {
        var unit = await File.ReadAllTextAsync("/lib/systemd/system/etcd.service");
        var variables = await File.ReadAllTextAsync("/etc/default/etcd");

        Assert.Contains("also reads /etc/default/", (await InitAsync("alone", unit)).Error);
        Assert.Contains("--nodes default@localhost:2380", (await InitAsync("after", unit + variables)).Output);
        Assert.Contains("--nodes default@localhost:2380", (await InitAsync("before", variables + unit)).Output);
        Assert.Contains("--nodes a@", (await InitAsync("edited", $"{unit}{variables}ETCD_NAME=a")).Output);
    }

    [ProgramFact("etcd", SourceEtcd.Remedy)]
    public async Task A_copy_without_keys_warns_of_v2()
    {
        using var etcd = await SourceEtcd.StartAsync();
        await SourceEtcd.EtcdctlAsync(etcd.Url, "snapshot", "save", _folder.File("s.db"));

        var restore = await CommandRun.OfAsync(["restore", _folder.File("s.db"), _folder.File("r"), "--nodes", "a"]);
        var import = await CommandRun.OfAsync(["import", "--etcd", etcd.Url, _folder.File("i"), "--nodes", "a"]);

        Assert.Equal((0, 0), (restore.Code, import.Code));
        Assert.All([restore, import], run => Assert.Matches("warning: there are no keys.*v2", run.Error));
    }

    private static List<string> UnknownOf(IEnumerable<string> names)
    {
        var flags = new EtcdFlags { IsOfEtcd = true };
        foreach (var name in names) flags.SetFlag(name, "");
        return
        [
            .. new EtcdMember(flags).Ignored.Select(one => one.Setting)
                .Where(name => OtherFlags.Classify(name, "true").Effect == FlagEffect.Unknown),
        ];
    }

    private Task<CommandRun> InitAsync(string name, string text)
    {
        File.WriteAllText(_folder.File("member"), text);
        return CommandRun.OfAsync(["init", _folder.File(name), "--from-etcd", _folder.File("member")]);
    }
}
