using RecoverKV.Host;
using RecoverKV.Host.LocalCluster;

namespace RecoverKV.Specs.Host;

/// <summary><c>up --spares</c></summary>
public sealed class UpSparesSpec
{
    [Fact]
    public void A_spare_has_its_own_ports_for_spaces_and_is_started_again_without_the_option()
    {
        using var folder = new TemporaryFolder();
        var options = new LocalClusterOptions { Nodes = 3, Data = folder.Path, Port = 4051, EtcdPort = 2379 };
        var spare = Assert.Single((options with { Spares = 1 }).PlanSpares());

        NodeConfigFile.Write(spare, options.Plan(), options, isSpare: true);

        var settings = NodeConfig.Of(File.ReadAllText(spare.ConfigFile), []);
        Assert.Equal((true, 3), (settings.Pool.IsSpare, settings.Etcd.SpacePortOffset));
        Assert.Equal([spare], options.PlanSpares());
        Assert.Empty((options with { Fresh = true }).PlanSpares());
    }
}
