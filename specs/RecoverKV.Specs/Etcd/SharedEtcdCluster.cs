namespace RecoverKV.Specs.Etcd;

/// <summary>One cluster for the specs that stop no node and use keys of their own.</summary>
[CollectionDefinition(nameof(SharedEtcdCluster))]
public sealed class SharedEtcdCluster : IAsyncLifetime, ICollectionFixture<SharedEtcdCluster>
{
    internal EtcdCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await EtcdCluster.StartAsync();

    public async Task DisposeAsync()
    {
        if (Cluster is not null) await Cluster.DisposeAsync();
    }
}
