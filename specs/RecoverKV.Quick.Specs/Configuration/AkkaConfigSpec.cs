using System.Text.RegularExpressions;
using Akka.Configuration;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Threading;
using RecoverKV.Host;

namespace RecoverKV.Specs.Configuration;

public partial class AkkaConfigSpec
{
    private static readonly string Hocon = Path.Combine(Repository.Root, "hocon");

    [Fact]
    public void A_user_may_override_any_key_of_Akka()
    {
        var config = AkkaConfig.Of(Load("""
            akka.remote.retry-gate-closed-for = 7s
            akka.loggers = []
            """));
        Assert.Equal(TimeSpan.FromSeconds(7), config.GetTimeSpan("akka.remote.retry-gate-closed-for"));
        Assert.Empty(config.GetStringList("akka.loggers"));
        Assert.Equal("remote", config.GetString("akka.actor.provider"));
    }

    [Fact]
    public void Listening_and_public_address_may_differ()
    {
        var tcp = AkkaConfig.Of(Load("""
            recoverkv.bind.host = "0.0.0.0"
            recoverkv.tls.mode = off
            recoverkv.bind.port = 5000
            """)).GetConfig("akka.remote.dot-netty.tcp");
        Assert.Equal(
            ("0.0.0.0", 5000, "127.0.0.1", 4051),
            (tcp.GetString("hostname"), tcp.GetInt("port"),
                tcp.GetString("public-hostname"), tcp.GetInt("public-port")));
    }

    // Storage, the network and the actors read settings. A reference in the other direction would be a cycle.
    [Fact]
    public void Configuration_does_not_refer_to_the_namespaces_that_use_it()
    {
        Assert.Empty(ReferencesIn("Configuration"));
        Assert.NotEmpty(ReferencesIn("Replica"));
    }

    private static string[] ReferencesIn(string folder) =>
    [
        .. Directory.GetFiles(
                Path.Combine(Repository.Root, "RecoverKV.Actors", folder), "*.cs", SearchOption.AllDirectories)
            .SelectMany(file => UpperNamespace().Matches(CommentOrText().Replace(File.ReadAllText(file), ""))
                .Select(match => $"{file}: {match.Value}")),
    ];

    [GeneratedRegex(@"(?<!Client\.)\b(Storage|Gateway|Network|Replica)(?=[.;])")]
    private static partial Regex UpperNamespace();

    [GeneratedRegex(@"//[^\n]*|""(\\.|[^""\\\n])*""")]
    private static partial Regex CommentOrText();

    [Theory]
    [InlineData(AkkaConfig.JournalPlugin + ".class", typeof(ReplicaJournal))]
    [InlineData(AkkaConfig.JournalDispatcher + ".executor", typeof(DiskThreadConfigurator))]
    [InlineData(AkkaConfig.StoreDispatcher + ".executor", typeof(DiskThreadConfigurator))]
    [InlineData("akka.persistence.snapshot-store.recoverkv.class", typeof(CheckpointSnapshotStore))]
    public void The_classes_of_storage_are_named_correctly(string path, Type expected) =>
        Assert.Equal(expected, Type.GetType(AkkaConfig.Of(Load("")).GetString(path)));

    [Theory]
    [InlineData("")]
    [InlineData("akka.actor.deployment { /gateway.dispatcher = other, /node/replica.dispatcher = other }")]
    [InlineData("akka.actor.recoverkv-strand { type = PinnedDispatcher, executor = thread-pool-executor }")]
    public void The_gateway_and_the_replica_run_on_the_strand(string overrides)
    {
        var config = AkkaConfig.Of(Load(overrides));
        Assert.All([$"/{GatewayActor.Name}", "/node/replica"], path => Assert.Equal(
            "akka.actor.recoverkv-strand", config.GetString($"akka.actor.deployment.{path}.dispatcher")));
        var strand = config.GetConfig("akka.actor.recoverkv-strand");
        Assert.Equal("Dispatcher", strand.GetString("type"));
        Assert.Equal(typeof(StrandConfigurator), Type.GetType(strand.GetString("executor")));
    }

    [Fact]
    public void The_pool_takes_the_users_cluster_settings_except_for_seeds_and_downing()
    {
        var pool = AkkaConfig.OfPool(
            Load("""
                akka.cluster { gossip-interval = 7s, downing-provider-class = Other, seed-nodes = ["akka.tcp://a@b:1"] }
                """),
            roles: []);
        Assert.Equal(TimeSpan.FromSeconds(7), pool.GetTimeSpan("akka.cluster.gossip-interval"));
        Assert.Equal("", pool.GetString("akka.cluster.downing-provider-class"));
        Assert.Empty(pool.GetStringList("akka.cluster.seed-nodes"));
    }

    [Fact]
    public void The_reference_is_the_file_that_users_see() => Assert.Equal(
        ConfigurationFactory.ParseString(File.ReadAllText(Path.Combine(Hocon, "reference.conf"))).ToString(),
        NodeSettings.Reference.ToString());

    [Fact]
    public void Every_configuration_of_a_node_loads_and_listens_on_loopback()
    {
        var files = Directory.GetFiles(Hocon, "*node*.conf");
        Assert.Equal(4, files.Length);
        var all = files.Select(file => NodeConfig.Load(file, [])).ToList();
        Assert.All(all, s => Assert.Equal("127.0.0.1", s.BindHost));
        var local = all.Where(s => s.Members.Count == 3).ToList();
        Assert.Equal(3, local.Count);
        Assert.All(local, s => Assert.Equal(local[0].Members, s.Members));
        Assert.Equal(3, local.Select(s => s.Self).Distinct().Count());
        Assert.Equal(4, all.Select(s => s.Data).Distinct().Count());
    }

    private static NodeSettings Load(string more) => NodeSettings.Load(NodeSettings.Parse($$"""
        recoverkv {
          node = a
          members = ["a@127.0.0.1:4051"]
          data = x
        }
        {{more}}
        """));
}
