using System.Collections;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime;
using System.Runtime.InteropServices;
using RecoverKV.Actors;
using RecoverKV.Server.Testing;
using SQLitePCL;

namespace RecoverKV.Applications;

/// <summary>A test suite that starts one cluster after another, and reports what they leave in its process.</summary>
internal static class Clusters
{
    // All parts of a node refer to its settings.
    private static readonly List<WeakReference> Nodes = [];

    public static async Task RunAsync(int count)
    {
        Console.WriteLine($"settings {Settings()}");
        // The first ones load the code.
        foreach (var clusters in new[] { 2, count })
        {
            await UseClustersAsync(clusters);
            for (var clock = Stopwatch.StartNew(); OtherThreads().Any() && clock.Elapsed.TotalSeconds < 40;)
                await Task.Delay(500);
            var handles = Directory.GetFileSystemEntries("/proc/self/fd")
                .Count(fd => new FileInfo(fd).LinkTarget?.EndsWith(".dll", StringComparison.Ordinal) is false);
            Console.WriteLine($"left {GC.GetTotalMemory(true)} {handles} {string.Join(',', OtherThreads())}");
        }

        Console.WriteLine($"settings {Settings()}");
        Console.WriteLine("done");
    }

    public static async Task RunWithOtherSqliteAsync()
    {
        // The library is there wherever SQLite is, but this name of it only with the development files.
        NativeLibrary.SetDllImportResolver(
            typeof(SQLite3Provider_sqlite3).Assembly, (_, _, _) => NativeLibrary.Load("libsqlite3.so.0"));
        raw.SetProvider(new SQLite3Provider_sqlite3());
        try
        {
            await UseClusterAsync(hasSpace: false);
        }
        catch (NodeFailedException e)
        {
            Console.WriteLine($"refused {e.Message}");
        }

        Console.WriteLine($"provider {raw.GetNativeLibraryName()}");
    }

    // Another cluster keeps the shared threads alive, as the next test of a suite does.
    private static async Task UseClustersAsync(int count)
    {
        await using var other = await RecoverKvTestCluster.StartAsync(nodes: 2);
        for (var i = 0; i < count; i++) await UseClusterAsync(hasSpace: i % 10 == 0);
        // A timer that has not fired yet may still refer to a node.
        for (var i = 0; i < 90 && Nodes.Exists(node => node.IsAlive); i++, await Task.Delay(1000)) GC.Collect();
        Console.WriteLine($"nodes {Nodes.Count(node => node.IsAlive)}");
    }

    private static async Task UseClusterAsync(bool hasSpace)
    {
        // A collector that is down.
        using var collector = new Socket(SocketType.Stream, ProtocolType.Tcp);
        collector.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var cluster = await RecoverKvTestCluster.StartAsync(nodes: 3, $$"""
            recoverkv { http.enabled = on, actors.enabled = on, grpc.enabled = on }
            recoverkv.otlp.endpoint = "http://127.0.0.1:{{((IPEndPoint)collector.LocalEndPoint!).Port}}"
            """);
        Nodes.AddRange(cluster.Nodes.Select(node => new WeakReference(node.Server.Settings)));
        await cluster.Client.PutAsync("greeting", "hello");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await http.GetStringAsync($"{cluster.EtcdUrls[0]}/metrics");
        if (!hasSpace) return;
        while ((await cluster.Client.ListPoolNodesAsync()).Count < 3) await Task.Delay(100);
        await cluster.Client.CreateSpaceAsync("team");
    }

    private static string Settings()
    {
        ThreadPool.GetMinThreads(out var fewest, out _);
        ThreadPool.GetMaxThreads(out var most, out _);
        var variables = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().Select(e => $"{e}").Order();
        return string.Join(
            ' ', fewest, most, GCSettings.LatencyMode, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
            Activity.DefaultIdFormat, Activity.ForceDefaultIdFormat, DistributedContextPropagator.Current,
            CultureInfo.DefaultThreadCurrentCulture, Environment.CurrentDirectory, Trace.Listeners.Count,
            Console.Error.GetHashCode(), string.Concat(variables).GetHashCode(StringComparison.Ordinal));
    }

    // The names of the threads that are neither the runtime's nor the main one.
    private static IEnumerable<string> OtherThreads() => Directory.GetDirectories("/proc/self/task")
        .Where(task => Path.GetFileName(task) != $"{Environment.ProcessId}").Select(NameOf)
        .Where(name => name.Length > 0 && !name.StartsWith(".NET", StringComparison.Ordinal));

    private static string NameOf(string task)
    {
        try
        {
            return File.ReadAllText($"{task}/comm").Trim();
        }
        catch (IOException)
        {
            // It has ended.
            return "";
        }
    }
}
