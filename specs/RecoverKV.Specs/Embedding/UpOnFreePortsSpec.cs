using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Embedding;

/// <summary><c>up --port 0 --json</c>, as the tests of a program in another language use it.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class UpOnFreePortsSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LinuxFact]
    public async Task It_prints_one_line_with_addresses_that_serve_and_deletes_its_data()
    {
        await using var up = new StartedProgram(_folder.Path, ["up", "--nodes", "2", "--port", "0", "--json"]);
        var ready = JsonElement.Parse(await up.LineAsync());
        var data = ready.GetProperty("data").GetString();

        using (var etcd = new EtcdClient(PortOf("etcd"))) await etcd.PutAsync("key", "value");
        using (var http = new HttpPort(PortOf("http"))) await http.UntilReadyAsync();
        await using (var client = await RecoverKvClient.ConnectAsync(ready.GetProperty("contact").GetString()!))
            Assert.Equal("value", (await client.GetAsync("key")).Text);
        Assert.Equal(2, ready.GetProperty("actors").GetArrayLength());
        Assert.True(Directory.Exists(data));

        await StartedProgram.SignalAsync("TERM", up.Id);
        Assert.Equal(("", 0), (await up.OutputAsync(), await up.ExitCodeAsync()));
        Assert.False(Directory.Exists(data));
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));

        int PortOf(string api) => new Uri(ready.GetProperty(api)[1].GetString()!).Port;
    }

    [LinuxFact]
    public async Task It_keeps_a_data_directory_that_was_given_and_omits_a_disabled_API()
    {
        await using var up = new StartedProgram(
            _folder.Path, ["up", "--nodes", "1", "--port", "0", "--json", "--data", "kept", "--no-etcd"]);

        Assert.Equal(0, JsonElement.Parse(await up.LineAsync()).GetProperty("etcd").GetArrayLength());

        await StartedProgram.SignalAsync("TERM", up.Id);
        Assert.Equal(0, await up.ExitCodeAsync());
        Assert.True(File.Exists(_folder.File("kept", "node1", "identity")));
    }
}
