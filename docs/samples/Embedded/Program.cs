// Runs a node inside this program, and then a test cluster that loses its sequencer.
// Usage: dotnet run [DATA-DIRECTORY [PORT]]
using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Server.Testing;

var data = args.ElementAtOrDefault(0) ?? "data";
var port = int.Parse(args.ElementAtOrDefault(1) ?? "4051", CultureInfo.InvariantCulture);

// An embedded node keeps its data, so this counter grows with each run.
await using (var server = await RecoverKvServer.StartAsync($$"""
    recoverkv {
      node = app
      members = ["app@127.0.0.1:{{port}}"]
      data = "{{data.Replace('\\', '/')}}"
      etcd { enabled = on, port = {{port + 1}} }
    }
    """))
{
    await using var client = await RecoverKvClient.ConnectAsync(server.Endpoint);
    Console.WriteLine($"run {await client.IncrementAsync("runs")}");

    using var http = new HttpClient(new HttpClientHandler { UseProxy = false });
    using var health = await http.GetAsync($"{server.EtcdUrl}/health");
    Console.WriteLine($"etcd's API is healthy: {health.IsSuccessStatusCode}");
}

// A test cluster has free ports and a temporary directory.
await using var cluster = await RecoverKvTestCluster.StartAsync(nodes: 3);
await cluster.Client.PutAsync("greeting", "hello");

var sequencer = await cluster.WaitUntilReadyAsync();
await sequencer.KillAsync();
var successor = await cluster.WaitUntilReadyAsync();
Console.WriteLine($"{successor.Name} took over from {sequencer.Name}");
Console.WriteLine($"greeting = {(await cluster.Client.GetAsync("greeting")).Text}");

await sequencer.StartAsync();
await cluster.WaitUntilReadyAsync();
Console.WriteLine($"{cluster.Nodes.Count(node => node.IsRunning)} nodes are running");
