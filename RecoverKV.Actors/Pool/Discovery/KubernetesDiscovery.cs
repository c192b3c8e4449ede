using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Discovery;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Pool;

/// <summary>The discovery method <c>kubernetes-api</c>: the running pods that match a label selector.</summary>
/// <remarks>The package Akka.Discovery.KubernetesApi would add 9 MB to the program for this one request.</remarks>
internal sealed class KubernetesDiscovery(ExtendedActorSystem system) : ServiceDiscovery
{
    private const int MaxResponseBytes = 16 * 1024 * 1024;
    private readonly DiscoverySettings _settings = ListenerContext.Of(system)!.Settings.Pool.Discovery;

    public override async Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
    {
        var server = _settings.KubernetesUrl ?? ServerOfPod();
        var space = _settings.KubernetesNamespace is { Length: > 0 } given ? given : Read("namespace");
        var url = new Uri(
            $"{server.AbsoluteUri.TrimEnd('/')}/api/v1/namespaces/{Uri.EscapeDataString(space)}/pods"
            + $"?labelSelector={Uri.EscapeDataString(lookup.ServiceName)}");
        using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false };
        using var http = new HttpClient(handler)
        {
            Timeout = resolveTimeout,
            MaxResponseContentBufferSize = MaxResponseBytes,
        };
        // Kubernetes rotates the files, so each lookup reads them. A plain URL, as of `kubectl proxy`, gets no token.
        if (server.Scheme == Uri.UriSchemeHttps)
        {
            X509Certificate2Collection authorities = [];
            authorities.ImportFromPem(Read("ca.crt"));
            handler.SslOptions.CertificateChainPolicy = new TrustAnchors(authorities).NewPolicy();
            http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", Read("token"));
        }

        using var response = await http.GetAsync(url).ConfigureAwait(false);
        if (!response.IsSuccessStatusCode)
            throw new IOException(
                $"{server.Authority} responded with {(int)response.StatusCode} {response.ReasonPhrase}; the service "
                + $"account needs the permission to list pods in namespace {space}");
        var pods = JsonNode.Parse(await response.Content.ReadAsStringAsync().ConfigureAwait(false))?["items"];
        return new Resolved(
            lookup.ServiceName,
            (pods as JsonArray ?? []).Select(AddressOf).OfType<string>().Select(ip => new ResolvedTarget(ip)));
    }

    // A pod need not be ready: a node becomes ready only after it has found its cluster.
    private static string? AddressOf(JsonNode? pod) =>
        pod?["metadata"]?["deletionTimestamp"] is null && (string?)pod?["status"]?["phase"] == "Running"
            ? (string?)pod["status"]?["podIP"]
            : null;

    private static Uri ServerOfPod() =>
        Hosts.Normalize(Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") ?? "", bare: true) is { } host
            ? new Uri($"https://{host}:{Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_PORT")}")
            : throw new IOException(
                "KUBERNETES_SERVICE_HOST is not set; outside a pod, set recoverkv.discovery.kubernetes.url");

    private string Read(string file) => File.ReadAllText(Path.Combine(_settings.KubernetesCredentials, file)).Trim();
}
