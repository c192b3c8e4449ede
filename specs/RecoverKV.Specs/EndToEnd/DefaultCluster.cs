using System.Text.Json;
using RecoverKV.Client;

namespace RecoverKV.Specs.EndToEnd;

/// <summary><c>recoverkv up</c> on free ports, with no other change. The specs of its collection share it.</summary>
public sealed class DefaultCluster : IAsyncLifetime
{
    private JsonElement _addresses;

    internal Machine Machine { get; } = new();

    internal RecoverKvClient Client { get; private set; } = null!;

    internal int GrpcPort => new Uri($"http://{_addresses.GetProperty("grpc")}").Port;

    /// <summary>The three addresses of <c>etcd</c>, <c>actors</c> or <c>http</c>.</summary>
    internal string[] Urls(string api)
    {
        var urls = _addresses.GetProperty(api).Deserialize<string[]>()!;
        Assert.Equal(3, urls.Length);
        return urls;
    }

    public async Task InitializeAsync()
    {
        var up = Machine.Start("up --port 0 --json --data data");
        _addresses = JsonElement.Parse(
            await up.StandardOutput.ReadLineAsync().WaitAsync(Poll.Limit) ?? throw new IOException(Machine.Log));
        var contact = Machine.Variables["RECOVERKV_CONTACT"] = _addresses.GetProperty("contact").GetString()!;
        Client = await RecoverKvClient.ConnectAsync(contact, new() { Deadline = Poll.Limit });
    }

    public async Task DisposeAsync()
    {
        if (Client is not null) await Client.DisposeAsync();
        await Machine.DisposeAsync();
    }
}

[CollectionDefinition(nameof(DefaultCluster))]
public sealed class DefaultClusterUsers : ICollectionFixture<DefaultCluster>;
