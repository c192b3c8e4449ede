using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using static System.Net.Http.HttpMethod;

namespace RecoverKV.Specs.Etcd;

/// <summary>
/// kube-apiserver on three node processes. Its watch cache hides faults of the store, so it also runs without.
/// </summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class KubernetesSpec
{
    internal const string Remedy = "micromamba create -p DIR -c conda-forge kubernetes-server";
    private const string Maps = "/api/v1/namespaces/default/configmaps";

    [ProgramFact("kube-apiserver", Remedy)]
    public Task It_runs_with_its_watch_cache() => RunAsync(watchCache: true);

    [ProgramFact("kube-apiserver", Remedy)]
    [Trait(Tier.Name, Tier.Full)]
    public Task It_runs_without_its_watch_cache() => RunAsync(watchCache: false);

    private static async Task RunAsync(bool watchCache)
    {
        await using var cluster = await EtcdCluster.StartAsync("--set", "recoverkv.history.keep-time=unlimited");
        using var kube = new KubeApiServer(
            cluster.Folder, cluster.Endpoints, $"--watch-cache={watchCache}", "--event-ttl=3s",
            "--lease-reuse-duration-seconds=1", "--etcd-compaction-interval=15s");
        await kube.WaitForAsync("/readyz", HttpStatusCode.OK);
        await kube.WaitForAsync("/api/v1/namespaces/default", HttpStatusCode.OK);

        const string events = "/api/v1/namespaces/default/events";
        await kube.CallAsync(
            Post, events, new { metadata = new { name = "e" }, involvedObject = new { @namespace = "default" } });
        var first = await ObjectsAndConflictsAsync(kube);
        await LargeCustomResourceAsync(kube);
        await PagedListDuringWritesAsync(kube);
        await WritesAndWatchAsync(kube, "only", kills: 2, () => KillTwoAsync(cluster));
        await kube.WaitForAsync($"{events}/e", HttpStatusCode.NotFound);
        await kube.WaitForAsync($"{Maps}?resourceVersionMatch=Exact&resourceVersion={first}", HttpStatusCode.Gone);
    }

    // Returns the version of the first write.
    private static async Task<string> ObjectsAndConflictsAsync(KubeApiServer kube)
    {
        var created = await kube.CallAsync(Post, Maps, Map("one"));
        Assert.Equal(HttpStatusCode.Conflict, (await kube.SendAsync(Post, Maps, Map("one"))).Code);
        created["data"]!["k"] = "second";
        await kube.CallAsync(Put, $"{Maps}/one", created);
        created["data"]!["k"] = "stale";
        Assert.Equal(HttpStatusCode.Conflict, (await kube.SendAsync(Put, $"{Maps}/one", created)).Code);
        Assert.Equal("second", (string?)(await kube.CallAsync(Get, $"{Maps}/one"))["data"]!["k"]);
        await kube.CallAsync(Delete, $"{Maps}/one");
        Assert.Equal(HttpStatusCode.NotFound, (await kube.SendAsync(Get, $"{Maps}/one")).Code);
        return Version(created);
    }

    private static async Task LargeCustomResourceAsync(KubeApiServer kube)
    {
        const string blobs = "/apis/example.com/v1/blobs";
        await kube.CallAsync(Post, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", JsonNode.Parse("""
            {"metadata": {"name": "blobs.example.com"},
             "spec": {"group": "example.com", "scope": "Cluster", "names": {"plural": "blobs", "kind": "Blob"},
                      "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema":
                          {"type": "object", "properties": {"text": {"type": "string"}}}}}]}}
            """));
        await kube.WaitForAsync(blobs, HttpStatusCode.OK);
        var text = new string('x', 1_400_000);
        var blob = await kube.CallAsync(
            Post, blobs, new { apiVersion = "example.com/v1", kind = "Blob", metadata = new { name = "b" }, text });
        blob["text"] = text + "y";
        await kube.CallAsync(Put, $"{blobs}/b", blob);
        Assert.Equal(text + "y", (string?)(await kube.CallAsync(Get, $"{blobs}/b"))["text"]);
    }

    private static async Task PagedListDuringWritesAsync(KubeApiServer kube)
    {
        var names = Enumerable.Range(100, 50).Select(i => $"m{i}").ToList();
        await Task.WhenAll(names.Select(name => kube.CallAsync(Post, Maps, Map(name))));
        List<string> listed = [];
        var next = "";
        do
        {
            var page = await kube.CallAsync(Get, $"{Maps}?limit=10&continue={Uri.EscapeDataString(next)}");
            listed.AddRange(page["items"]!.AsArray().Select(Name));
            next = (string?)page["metadata"]!["continue"] ?? "";
            Assert.Equal(names.Count - listed.Count, (int?)page["metadata"]!["remainingItemCount"] ?? 0);
            await kube.CallAsync(Post, Maps, Map($"z{listed.Count}"));
            await kube.CallAsync(Delete, $"{Maps}/{names[^(listed.Count / 10)]}");
        }
        while (next != "");
        Assert.Equal(names, listed);
    }

    private static async Task KillTwoAsync(EtcdCluster cluster)
    {
        foreach (var offset in new[] { 0, 1 })
        {
            await cluster.KillAsync((await cluster.SequencerAsync() + offset) % 3);
            await cluster.WaitUntilReadyAsync();
        }
    }

    /// <summary>Checks that writes during a disturbance are stored and watched, and no other owner's are.</summary>
    internal static async Task WritesAndWatchAsync(KubeApiServer kube, string owner, int kills, Func<Task> disturb)
    {
        const int writerCount = 4;
        var start = await kube.CallAsync(Post, Maps, Map("start"));
        var watched = Task.Run(async () =>
        {
            List<string> names = [];
            await foreach (var item in kube.WatchAsync(Maps, Version(start)))
            {
                if (Name(item) == "end") break;
                names.Add(Name(item));
            }

            return names;
        });

        var (acknowledged, failures) = (new ConcurrentQueue<string>(), new ConcurrentQueue<string>());
        using var stop = new CancellationTokenSource();
        var writers = Task.WhenAll(Enumerable.Range(0, writerCount).Select(async writer =>
        {
            for (var i = 0; !stop.IsCancellationRequested; i++)
            {
                var name = $"w{writer}-{i}-{owner}";
                var (code, body) = await kube.SendAsync(Post, Maps, Map(name));
                if (code == HttpStatusCode.Created) acknowledged.Enqueue(name);
                else failures.Enqueue(body);
                await Task.Delay(20);
            }
        }));
        await disturb();
        await stop.CancelAsync();
        await writers;
        await kube.CallAsync(Post, Maps, Map("end"));
        var events = await watched.WaitAsync(TimeSpan.FromMinutes(1));
        var list = await kube.CallAsync(Get, Maps);
        var stored = list["items"]!.AsArray().Select(Name).Where(name => name[0] == 'w').ToList();

        Assert.All(stored, name => Assert.EndsWith(owner, name, StringComparison.Ordinal));
        Assert.NotEmpty(acknowledged);
        Assert.Empty(acknowledged.Except(stored));
        Assert.Equal(stored.Order(StringComparer.Ordinal), events.Order(StringComparer.Ordinal));
        // Each writer has one call in flight at each kill.
        Assert.True(failures.Count <= kills * writerCount, string.Join('\n', failures));
    }

    private static object Map(string name) => new { metadata = new { name }, data = new { k = "v" } };

    private static string Name(JsonNode? item) => (string)item!["metadata"]!["name"]!;

    private static string Version(JsonNode item) => (string)item["metadata"]!["resourceVersion"]!;
}
