using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using RecoverKV.Chaos.Cluster;
using RecoverKV.Chaos.Etcd;
using RecoverKV.Chaos.History;

namespace RecoverKV.Chaos.Load;

/// <summary>The client processes of a run, and the histories that they write.</summary>
internal sealed class LoadClients
{
    private readonly List<(Process Process, string History)> _clients = [];
    private readonly ConcurrentQueue<ReadBack> _readBacks = new();
    private readonly List<Task> _reading = [];

    /// <summary>What the clients of etcd's API have reported.</summary>
    public IReadOnlyCollection<ReadBack> ReadBacks => _readBacks;

    /// <summary>Starts them, and waits until all are connected.</summary>
    /// <param name="cluster">The store.</param>
    /// <param name="options">How many, and what they do.</param>
    /// <param name="folder">Gets their histories.</param>
    /// <param name="output">Gets what they complain of.</param>
    public static async Task<LoadClients> StartAsync(
        ChaosCluster cluster, ChaosOptions options, string folder, TextWriter output)
    {
        var clients = new LoadClients();
        for (var i = 0; i < options.Clients + options.EtcdClients; i++)
        {
            var etcd = i >= options.Clients;
            var file = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"client{i + 1}.json"));
            string Number(int n) => n.ToString(CultureInfo.InvariantCulture);
            var process = Process.Start(Commands.Of(cluster.Network.AtClients(Commands.Program("recoverkv-chaos",
                "client", "--contact", string.Join(',', etcd ? cluster.EtcdEndpoints : cluster.Contacts),
                "--etcd", $"{etcd}", "--users", string.Join(',', options.EtcdUsers), "--history", file,
                "--first-worker", Number(1 + i * options.Workers), "--workers", Number(options.Workers),
                "--think", Number((int)options.Think.TotalMilliseconds), "--value-bytes", Number(options.ValueBytes),
                "--seed", Number(options.Seed * 1000 + i * 100)))))!;
            process.ErrorDataReceived += (_, line) =>
            {
                if (line.Data is not null) output.WriteLine("client: " + line.Data);
            };
            process.BeginErrorReadLine();
            clients._clients.Add((process, file));
        }

        foreach (var (process, _) in clients._clients)
        {
            if (await process.StandardOutput.ReadLineAsync() != "ready")
                throw new ChaosException("a client did not start");
            clients._reading.Add(clients.ReadAsync(process.StandardOutput));
        }

        return clients;
    }

    /// <summary>Ends them.</summary>
    /// <param name="violations">Gets what went wrong.</param>
    /// <returns>What all of them saw.</returns>
    public async Task<List<HistoryEntry>> EndAsync(List<string> violations)
    {
        foreach (var (process, _) in _clients) process.StandardInput.Close();
        await Task.WhenAll(_reading);
        var history = new List<HistoryEntry>();
        foreach (var (process, file) in _clients)
        {
            await process.WaitForExitAsync();
            process.Dispose();
            try
            {
                history.AddRange(HistoryFile.Read(file));
            }
            catch (InvalidDataException e)
            {
                violations.Add($"a client broke off: {e.Message}");
            }
        }

        return history;
    }

    private async Task ReadAsync(StreamReader output)
    {
        while (await output.ReadLineAsync() is { } line)
            _readBacks.Enqueue(JsonSerializer.Deserialize<ReadBack>(line)!);
    }
}
