using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Extensions;
using RecoverKV.Specs.Client;

namespace RecoverKV.MultiNode.Specs.Recipes;

/// <summary>A cluster that can go away. Its leases never expire, so a key that disappears was revoked.</summary>
public abstract class OutageStory : IAsyncLifetime
{
    private protected static readonly TimeSpan Brief = TimeSpan.FromSeconds(2), Hour = TimeSpan.FromHours(1);

    private protected FakeCluster Cluster { get; } = new();

    private protected RecordedLog Log { get; } = new();

    private protected CancellationTokenSource Stop { get; } = new(Poll.Limit);

    private protected RecoverKvClient Client { get; private set; } = null!;

    /// <summary>A client whose deadline is shorter than any outage here.</summary>
    private protected RecoverKvClient Impatient { get; private set; } = null!;

    public async Task InitializeAsync() =>
        (Client, Impatient) = (await Cluster.ConnectAsync(60), await Cluster.ConnectAsync(0.3));

    public async Task DisposeAsync()
    {
        await Stop.CancelAsync();
        await Client.DisposeAsync();
        await Impatient.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    private protected void BeginOutage() => Cluster.Nodes[0].IsSilent = true;

    private protected void EndOutage()
    {
        (Cluster.Nodes[0].IsSilent, Cluster.Intercept) = (false, (_, _, _) => false);
        Cluster.Nodes[0].Disconnect();
    }

    private protected async Task PassDeadlinesAsync()
    {
        for (var i = 0; i < 2; i++) await Assert.ThrowsAsync<NotDoneException>(() => Impatient.GetAsync("any"));
    }

    private protected async Task<IReadOnlyList<KeyValue>> KeysAsync() => (await Client.RangeAsync(KeyRange.All)).Items;

    private protected Task<IReadOnlyList<KeyValue>> ExpectKeysAsync(int count) =>
        Poll.UntilAsync(KeysAsync, keys => keys.Count == count);
}
