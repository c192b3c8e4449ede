using RecoverKV.Server.Testing;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Stories;

/// <summary>etcd's gRPC API on three nodes.</summary>
public sealed class EtcdStorySpec : Story
{
    [Fact]
    public async Task A_put_at_any_node_is_read_at_the_next_and_by_the_native_client()
    {
        var cluster = StopAfterwards(await RecoverKvTestCluster.StartAsync(3));
        for (var i = 0; i < 3; i++)
        {
            using var writer = new EtcdClient(new Uri(cluster.EtcdUrls[i]).Port);
            using var reader = new EtcdClient(new Uri(cluster.EtcdUrls[(i + 1) % 3]).Port);

            var revision = await writer.PutAsync("greeting", $"hello {i}");

            var read = Assert.Single((await reader.RangeAsync(new() { Key = EtcdClient.B("greeting") })).Kvs);
            Assert.Equal(($"hello {i}", revision, i + 1L), (read.Value.ToStringUtf8(), read.ModRevision, read.Version));
            Assert.Equal($"hello {i}", (await cluster.Client.GetAsync("greeting")).Text);
        }
    }
}
