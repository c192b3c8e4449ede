using RecoverKV.Chaos.Etcd;
using RecoverKV.Chaos.History;

namespace RecoverKV.Chaos.Load;

/// <summary>What a client process does: workers over one client, until its standard input ends.</summary>
internal static class LoadProcess
{
    /// <summary>The two halves of the workers: those that write, and those that only read. Those of etcd's API share
    /// the users, of whom each has its own connections.</summary>
    public static async Task<int> RunAsync(
        string[] contacts, bool etcd, string[] users, string historyFile, int firstWorker, int workers, TimeSpan think,
        int valueBytes, int seed)
    {
        await using var native = etcd ? null : await ClientProcess.ConnectAsync(contacts);
        EtcdChannels[] channels = etcd ? [.. users.DefaultIfEmpty().Select(u => new EtcdChannels(contacts, u))] : [];
        ILoadClient[] clients =
            etcd ? [.. channels.Select(c => new EtcdLoadClient(c))] : [new NativeLoadClient(native!)];
        using var history = new HistoryFile.Writer(historyFile);
        using var end = new CancellationTokenSource();
        Console.WriteLine("ready");
        var running = Task.WhenAll(
        [
            .. Enumerable.Range(0, workers).Select(i => new Worker(
                    firstWorker + i, readsOnly: i % 2 == 1, clients[i % clients.Length], history, think, valueBytes,
                    seed + i)
                .RunAsync(end.Token)),
            .. channels.Select(c => new EtcdSideLoad(c).WriteAsync(users.FirstOrDefault(u => u != c.User), end.Token)),
            .. channels.Take(1).Select(c => new EtcdSideLoad(c).WatchAsync(end.Token)),
        ]);
        await Task.Run(Console.In.ReadLine); // its asynchronous form blocks
        await end.CancelAsync();
        await running;
        history.End();
        foreach (var channel in channels) channel.Dispose();
        return 0;
    }
}
