using Akka.Configuration;

namespace RecoverKV.Actors.Configuration;

/// <summary>How a node finds the addresses of the pool: <c>recoverkv.discovery</c> in hocon/reference.conf.</summary>
/// <param name="Method">The name of a method of Akka.Discovery.</param>
/// <param name="Service">What the method looks up.</param>
/// <param name="Port">The port of the nodes, where the method finds only hosts.</param>
/// <param name="KubernetesUrl">The Kubernetes API server; null for the one that the pod's environment names.</param>
/// <param name="KubernetesNamespace">The namespace of the pods; empty for that of the service account.</param>
/// <param name="KubernetesCredentials">The directory with the files of the service account.</param>
internal sealed record DiscoverySettings(
    string Method, string Service, int Port, Uri? KubernetesUrl, string KubernetesNamespace,
    string KubernetesCredentials)
{
    /// <summary>The method that yields the addresses of <c>join</c> and <c>members</c>.</summary>
    public const string List = "list";

    private const string Dns = "dns", Kubernetes = "kubernetes-api";

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static DiscoverySettings Read(SettingsReader read, Member self, Config config)
    {
        var method = read.Try(() => ReadMethod(read, config), List);
        if (method == List && read.Text("discovery.service").Length > 0)
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.discovery.method", List, $"{Dns} or {Kubernetes}, because discovery.service is set"));
        var service = method switch
        {
            List => "",
            Dns => read.Host("discovery.service"),
            Kubernetes => read.RequiredText("discovery.service", "a label selector, such as \"app=recoverkv\""),
            _ => read.RequiredText("discovery.service", "the name of the service"),
        };
        var port = read.Int("discovery.port", 0, 65535);
        return new DiscoverySettings(
            method, service, port > 0 ? port : self.Port, read.Try(() => ReadUrl(read), null),
            read.Text("discovery.kubernetes.namespace"), read.FullPath("discovery.kubernetes.credentials"));
    }

    private static string ReadMethod(SettingsReader read, Config config)
    {
        var method = read.Text("discovery.method");
        if (method.ToLowerInvariant() is var own and (List or Dns or Kubernetes)) return own;
        return Member.IsNodeId(method) && config.HasPath($"akka.discovery.{method}.class")
            ? method
            : throw InvalidSettingsException.Expected(
                "recoverkv.discovery.method", SettingsReader.Quote(method), $"{List}, {Dns} or {Kubernetes}");
    }

    private static Uri? ReadUrl(SettingsReader read)
    {
        var text = read.Text("discovery.kubernetes.url");
        return text.Length == 0 ? null
            : Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url
            : throw InvalidSettingsException.Expected(
                "recoverkv.discovery.kubernetes.url", SettingsReader.Quote(text), "an https:// or http:// URL");
    }
}
