using System.Diagnostics.Metrics;
using System.IO.Compression;
using System.Text;
using Microsoft.AspNetCore.Http;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Monitoring;

/// <summary>Exports a node's metrics and those of the .NET runtime: to Prometheus on the HTTP port and on etcd's, and
/// to an OTLP collector.</summary>
internal sealed class MetricsExport : IDisposable
{
    /// <summary>The name of a node's meter.</summary>
    public const string MeterName = "RecoverKV.Node";

    /// <summary>The name of the meter of .NET.</summary>
    public const string RuntimeMeterName = "System.Runtime";

    /// <summary>The certificate that gets the series of all key spaces by default.</summary>
    private const string PrometheusClient = "prometheus";

    private readonly NodeStore _node;
    private readonly NodeGauges _gauges;
    private readonly SpaceGauges? _spaces;
    private readonly KeySpaces? _pool;
    private readonly PrometheusPage _page;
    private readonly OtlpExport? _otlp;

    public MetricsExport(NodeStore node, Meter meter, KeySpaces? spaces = null)
    {
        var settings = node.Settings;
        (_node, _pool, _gauges) = (node, spaces, new NodeGauges(node, meter));
        if (spaces is not null) _spaces = new SpaceGauges(spaces, meter);
        if (settings.Otlp.Endpoint is not null) _otlp = new OtlpExport(settings, IsExported, RefreshAsync);
        _page = new PrometheusPage(settings.Self.Node.Name, IsExported);

        // The meters of all nodes in this process have the same name. Prometheus reserves the suffix for histograms,
        // and the runtime's sizes of that name are of little use.
        bool IsExported(Instrument instrument) => instrument.Meter == meter || instrument.Meter.Name == RuntimeMeterName
            && !instrument.Name.EndsWith(".count", StringComparison.Ordinal);
    }

    /// <summary>Serves <c>/metrics</c>.</summary>
    public Task ScrapeAsync(HttpContext http) => ScrapeAsync(http, isEtcdPort: false);

    /// <summary>Serves <c>/metrics</c> without compression, so that etcd's series can follow.</summary>
    public Task ScrapeAsEtcdAsync(HttpContext http) => ScrapeAsync(http, isEtcdPort: true);

    /// <inheritdoc/>
    public void Dispose()
    {
        _otlp?.Dispose();
        _page.Dispose();
    }

    private async Task ScrapeAsync(HttpContext http, bool isEtcdPort)
    {
        await RefreshAsync();
        var (response, showsSpaces) = (http.Response, ShowsSpaces(http, isEtcdPort));
        var text = Encoding.UTF8.GetBytes(_page.Read(tags => showsSpaces || !tags.Any(SpaceGauges.NamesTenant)));
        (response.ContentType, response.Headers.Vary) = ("text/plain; version=0.0.4; charset=utf-8", "Accept-Encoding");
        var compresses = !isEtcdPort
            && http.Request.GetTypedHeaders().AcceptEncoding.Any(each => each.Value == "gzip" && each.Quality != 0);
        if (compresses) response.Headers.ContentEncoding = "gzip";
        await using var gzip = compresses ? new GZipStream(response.Body, CompressionLevel.Fastest, true) : null;
        await (gzip ?? response.Body).WriteAsync(text, http.RequestAborted);
    }

    private bool ShowsSpaces(HttpContext http, bool isEtcdPort)
    {
        var client = http.Connection.ClientCertificate is { } shown ? Principal.Of(shown).Name : null;
        if (_node.Settings.Http.MetricsClients is [_, ..] names)
            return names.Contains(client) || !isEtcdPort && names.Contains("*");
        // A spare, or a node that is not in sync, cannot tell whether authentication is enabled.
        if (isEtcdPort)
            return _gauges.Status is { IsServing: true } or { Mode: NodeMode.Ready }
                && !_node.Current!.Access.State.IsEnabled;
        // A spare has no users of the default space, so those of its replicas count too.
        return client == PrometheusClient
            || _pool?.Host.All.Any(space => space.Store.Current?.Access.State.IsEnabled == true) != true;
    }

    private Task RefreshAsync() => Task.WhenAll(_gauges.RefreshAsync(), _spaces?.RefreshAsync() ?? Task.CompletedTask);
}
