using System.Diagnostics;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Etcd;

/// <summary>Three node processes under <c>recoverkv up</c>, each with etcd's API.</summary>
internal sealed class EtcdCluster : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private RunningUp _up = null!;

    public int[] Ports { get; private set; } = [];

    public string Endpoints => string.Join(',', Ports.Select(port => $"http://127.0.0.1:{port}"));

    public string Folder => _folder.Path;

    public static async Task<EtcdCluster> StartAsync(params string[] options)
    {
        var cluster = new EtcdCluster();
        cluster._up = await RunningUp.StartAsync(Path.Combine(cluster.Folder, "data"), first =>
        {
            cluster.Ports = [first, first + 1, first + 2];
            return ["--etcd-port", $"{first}", .. options];
        });
        return cluster;
    }

    /// <summary>Waits until every node answers linearizable reads.</summary>
    public async Task WaitUntilReadyAsync()
    {
        foreach (var port in Ports)
        {
            using var client = new EtcdClient(port);
            await client.WaitUntilReadyAsync();
        }
    }

    /// <inheritdoc cref="RunningUp.SequencerAsync"/>
    public Task<int> SequencerAsync() => _up.SequencerAsync();

    /// <summary>Kills a node. <c>up</c> starts it again.</summary>
    public async Task KillAsync(int node)
    {
        using var process = Process.GetProcessById((await _up.PidsAsync())[node]);
        process.Kill();
        await process.WaitForExitAsync();
    }

    /// <summary>Kills every node in turn, the sequencer first. The check runs after each one is back.</summary>
    public async Task KillEachAsync(Func<Task> check)
    {
        var sequencer = await SequencerAsync();
        for (var i = 0; i < 3; i++)
        {
            await KillAsync((sequencer + i) % 3);
            await WaitUntilReadyAsync();
            await check();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _up.DisposeAsync();
        _folder.Dispose();
    }
}
