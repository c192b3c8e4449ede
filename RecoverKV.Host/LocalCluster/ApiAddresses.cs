using System.Text.Json;
using RecoverKV.Host.Commands;

namespace RecoverKV.Host.LocalCluster;

/// <summary>Where a local cluster serves its APIs. The list of an API that no node serves is empty.</summary>
internal sealed record ApiAddresses(List<string> Etcd, List<string> Actors, List<string> Http, bool HasConsole)
{
    /// <summary>The address of the gRPC endpoint, or null if there is none.</summary>
    public string? Grpc { get; init; }

    /// <summary>A line for each API that is served.</summary>
    public IEnumerable<string> Lines()
    {
        if (Etcd.Count > 0) yield return $"etcd API at {string.Join(',', Etcd)}";
        if (Actors.Count > 0) yield return $"actor API at {string.Join(", ", Actors)}";
        if (Http.Count > 0 && HasConsole) yield return $"console at {Http[0]}/";
        if (Http.Count > 0) yield return $"metrics at {string.Join(", ", Http.Select(url => $"{url}/metrics"))}";
    }

    /// <summary>Writes the fields of the object that <c>up --json</c> prints.</summary>
    public void Write(Utf8JsonWriter json, LocalClusterOptions options, IReadOnlyList<NodeSnapshot> nodes)
    {
        json.WriteString("contact", string.Join(',', nodes.Select(node => node.Address)));
        json.WriteStrings("etcd", Etcd);
        json.WriteStrings("actors", Actors);
        json.WriteStrings("http", Http);
        json.WriteString("grpc", Grpc);
        json.WriteString("data", Path.GetFullPath(options.Data));
        json.WriteObjects("nodes", nodes, node =>
        {
            json.WriteString("node", node.Id);
            json.WriteString("address", node.Address);
            json.WriteNumber("pid", node.Pid);
        });
        if (options.ClientTls is not { } tls) return;
        json.WriteString("cacert", tls.Authority);
        json.WriteString("cert", tls.Certificate);
        json.WriteString("key", tls.Key);
    }
}
