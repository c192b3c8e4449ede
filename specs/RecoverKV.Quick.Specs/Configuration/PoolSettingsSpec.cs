using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Host.Commands;

namespace RecoverKV.Specs.Configuration;

/// <summary>The settings and options of a node that joins a running cluster.</summary>
public sealed class PoolSettingsSpec
{
    private const string Joins = "address = \"127.0.0.1:4054\"", Members = "members = [\"a@127.0.0.1:4051\"]";

    private static NodeSettings Load(string lines) =>
        NodeSettings.Load(NodeSettings.Parse($"recoverkv {{\n node = d\n data = x\n {lines}\n}}"));

    private static NodeSettings FromOptions(string arguments)
    {
        var (options, command) = (new NodeOptions(), new Command("node"));
        foreach (var option in options.All) command.Add(option);
        return options.Load(command.Parse(arguments), Stream.Null);
    }

    [Theory]
    [InlineData(Joins, "")]
    [InlineData(Joins + ", join = [\"[::1]:4051\", \"127.0.0.1:4054\"]", "[::1]:4051")]
    [InlineData(Joins + ", " + Members, "127.0.0.1:4051")]
    [InlineData("members = [\"a@[::1]:2\", \"d@127.0.0.1:4054\"], join = [\"[::1]:1\"]", "[::1]:1 [::1]:2")]
    [InlineData(Joins + ", etcd.advertise = [\"a@h:1\"], grpc.servers = [\"a@h:2\"]", "")]
    public void A_joining_node_knows_only_itself_as_a_member(string lines, string contacts)
    {
        var settings = Load(lines);
        Assert.Equal("d@127.0.0.1:4054", $"{Assert.Single(settings.Members)}");
        Assert.True(settings.ProtocolOptions(Guid.Empty, 1, 0).IsJoining);
        Assert.Equal(contacts, string.Join(' ', settings.Pool.Contacts));
    }

    [Fact]
    public void The_address_of_a_listed_node_overrides_its_entry()
    {
        var settings = Load(Joins + ", members = [\"a@127.0.0.1:4051\", \"d@127.0.0.1:1\"]");
        Assert.Equal(["a@127.0.0.1:4051", "d@127.0.0.1:4054"], settings.Members.Select(member => $"{member}"));
        Assert.False(settings.Pool.IsJoining);
    }

    [Theory]
    [InlineData("address = nowhere", "recoverkv.address: expected \"host:port\"")]
    [InlineData("address = \"0.0.0.0:4054\"", "recoverkv.bind.host")]
    [InlineData("address = \"127.0.0.1:4051\", " + Members, "that of a@127.0.0.1:4051")]
    [InlineData("address = \"10.0.0.4:4051\", tls.mode = off", "need either a secret or TLS")]
    [InlineData(Joins + ", join = [\"10.0.0.1:4051\"]", "need either a secret or TLS")]
    [InlineData(Joins + ", join = [\"127.0.0.1:4054\"]", "this node's own address")]
    [InlineData(Joins + ", join = [nowhere]", "recoverkv.join: expected \"host:port\"")]
    [InlineData(Joins + ", node = \"d d\"", "recoverkv.node: expected up to 32")]
    [InlineData(Joins + ", spare = on", "A spare finds its cluster through")]
    [InlineData(Joins + ", join = [\"[::1]:1\"], spare = on, observer = on", "cannot be an observer")]
    [InlineData("members = [\"d@127.0.0.1:4054\"], observer = on", "An observer joins a running cluster")]
    [InlineData(Joins + ", zone = \"<east>\"", "recoverkv.zone")]
    [InlineData(Joins + ", auto-replace-after = on", "or off")]
    [InlineData(Joins + ", keep-deleted = on", "or off")]
    [InlineData(Joins + ", overbook.memory = 0.5", "a number from 1 to 100")]
    [InlineData(Joins + ", overbook.disk = NaN", "a number from 1 to 100")]
    [InlineData(Joins + ", discovery.method = gossip", "list, dns or kubernetes-api")]
    [InlineData(Joins + ", discovery.method = dns", "recoverkv.discovery.service")]
    [InlineData(Joins + ", discovery.method = kubernetes-api", "a label selector")]
    [InlineData(Joins + ", discovery.service = kv", "because discovery.service is set")]
    [InlineData(Joins + ", discovery.kubernetes.url = kv", "an https:// or http:// URL")]
    public void A_mistake_is_named(string lines, string message) =>
        Assert.Contains(message, Assert.Throws<InvalidSettingsException>(() => Load(lines)).Message);

    [Fact]
    public void The_options_need_no_file()
    {
        var settings = FromOptions(
            "--name d --address [::1]:4054 --join 127.0.0.1:1,127.0.0.1:2 --join [::1]:3 --spare --zone east");
        Assert.Equal(("d@[::1]:4054", Path.GetFullPath("data/d")), ($"{settings.Self}", settings.Data));
        Assert.Equal("127.0.0.1:1 127.0.0.1:2 [::1]:3", string.Join(' ', settings.Pool.Contacts));
        Assert.Equal((true, "east"), (settings.Pool.IsSpare, settings.Pool.Zone));
    }

    [Theory]
    [InlineData("--name d --join 127.0.0.1:1", "--address HOST:PORT")]
    [InlineData("--name ../d --address 127.0.0.1:4", "--name \"../d\"")]
    [InlineData("--name d --address 127.0.0.1:4 --join nowhere", "--join \"nowhere\": expected HOST:PORT")]
    public void A_wrong_option_is_named(string arguments, string message) =>
        Assert.Contains(message, Assert.Throws<UsageException>(() => FromOptions(arguments)).Message);
}
