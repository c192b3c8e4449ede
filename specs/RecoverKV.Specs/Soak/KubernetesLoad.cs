using System.Net;
using System.Text.Json.Nodes;
using RecoverKV.Specs.Etcd;
using static System.Net.Http.HttpMethod;

namespace RecoverKV.Specs.Soak;

/// <summary>A kube-apiserver on all nodes of a key space, with changing ConfigMaps, Leases and Events.</summary>
internal sealed class KubernetesLoad(SoakCluster cluster, string space, string folder) : IDisposable
{
    private const string Namespace = "/api/v1/namespaces/default";
    private const string Maps = $"{Namespace}/configmaps", Events = $"{Namespace}/events";
    private const string Leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases";
    private const int MapCount = 40, LeaseCount = 10, RoundsToExpire = 60;

    private static readonly string Padding = new('x', 24 << 10);

    private readonly KubeApiServer _kube = new(
        folder,
        string.Join(',', cluster.Nodes.Select((_, node) => $"https://127.0.0.1:{cluster.EtcdPort(space, node)}")),
        $"--etcd-cafile={cluster.Tls.Authority}", $"--etcd-certfile={cluster.Tls.Certificate}",
        $"--etcd-keyfile={cluster.Tls.Key}", "--event-ttl=30s");

    private IAsyncEnumerator<JsonNode> _watch = null!;

    public async Task StartAsync()
    {
        await _kube.WaitForAsync("/readyz", HttpStatusCode.OK);
        await _kube.WaitForAsync(Namespace, HttpStatusCode.OK);
        for (var i = 0; i < LeaseCount; i++)
            await _kube.CallAsync(Post, Leases, new { metadata = new { name = $"l{i}" } });
        var version = (string)(await _kube.CallAsync(Get, Maps))["metadata"]!["resourceVersion"]!;
        _watch = _kube.WatchAsync(Maps, version).GetAsyncEnumerator();
    }

    /// <summary>Creates all ConfigMaps in turn, then updates them, then deletes them. One watch must see exactly these
    /// changes, in order.</summary>
    public async Task ChangeMapAsync(int round)
    {
        var (name, step) = ($"m{round % MapCount}", round / MapCount % 3);
        var map = new { metadata = new { name }, data = new { round = $"{round}", padding = Padding } };
        await (step switch
        {
            0 => SendAsync(Post, Maps, map, ifDone: HttpStatusCode.Conflict),
            1 => SendAsync(Put, $"{Maps}/{name}", map),
            _ => SendAsync(Delete, $"{Maps}/{name}", ifDone: HttpStatusCode.NotFound),
        });

        Assert.True(await _watch.MoveNextAsync().AsTask().WaitAsync(Poll.Limit));
        // The event of a deletion has the object's last version.
        Assert.Equal($"{(step == 2 ? round - MapCount : round)}", (string?)_watch.Current["data"]!["round"]);
    }

    /// <summary>Renews a Lease, which must have all its earlier renewals.</summary>
    public async Task RenewLeaseAsync(int round)
    {
        var (path, renewals) = ($"{Leases}/l{round % LeaseCount}", round / LeaseCount);
        var lease = JsonNode.Parse(await SendAsync(Get, path))!;
        Assert.Equal(renewals, (int?)lease["spec"]?["leaseTransitions"] ?? 0);
        lease["spec"] = new JsonObject { ["leaseTransitions"] = renewals + 1 };
        await SendAsync(Put, path, lease, ifDone: HttpStatusCode.Conflict);
    }

    /// <summary>Creates an Event, and checks that an old one has expired.</summary>
    public async Task RecordEventAsync(int round)
    {
        var item = new { metadata = new { name = $"e{round}" }, involvedObject = new { @namespace = "default" } };
        await SendAsync(Post, Events, item, ifDone: HttpStatusCode.Conflict);
        if (round >= RoundsToExpire)
            await _kube.WaitForAsync($"{Events}/e{round - RoundsToExpire}", HttpStatusCode.NotFound);
    }

    public void Dispose() => _kube.Dispose();

    // kube-apiserver fails a request whose connection to a node breaks. Only during a restart is such a request sent
    // again, and only then may it get `ifDone`, the status which shows that the first attempt took effect.
    private async Task<string> SendAsync(
        HttpMethod method, string path, object? body = null, HttpStatusCode? ifDone = null)
    {
        for (var isRepeated = false; ; isRepeated = true)
        {
            var before = cluster.Transitions;
            var (code, text) = await _kube.SendAsync(method, path, body);
            if ((int)code < 300 || isRepeated && code == ifDone) return text;
            var metRestart = before % 2 == 1 || cluster.Transitions != before;
            Assert.True(metRestart && (int)code >= 500, $"{method} {path}: {code} {text}");
            await Task.Delay(100);
        }
    }
}
