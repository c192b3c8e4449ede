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

    private readonly NodeStore _node;
    private readonly NodeGauges _gauges;
    private readonly SpaceGauges? _spaces;
    private readonly PrometheusPage _page;
    private readonly OtlpExport? _otlp;

    public MetricsExport(NodeStore node, Meter meter, KeySpaces? spaces = null)
    {
        var settings = node.Settings;
        (_node, _gauges) = (node, new NodeGauges(node, meter));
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
        var (response, showsSpaces) = (http.Response, ShowsSpaces(http, isForTenants: isEtcdPort));
        var text = Encoding.UTF8.GetBytes(_page.Read(tags => showsSpaces || !tags.Any(SpaceGauges.NamesTenant)));
        (response.ContentType, response.Headers.Vary) = ("text/plain; version=0.0.4; charset=utf-8", "Accept-Encoding");
        var compresses = !isEtcdPort
            && http.Request.GetTypedHeaders().AcceptEncoding.Any(each => each.Value == "gzip" && each.Quality != 0);
        if (compresses) response.Headers.ContentEncoding = "gzip";
        await using var gzip = compresses ? new GZipStream(response.Body, CompressionLevel.Fastest, true) : null;
        await (gzip ?? response.Body).WriteAsync(text, http.RequestAborted);
    }

    private bool ShowsSpaces(HttpContext http, bool isForTenants)
    {
        if (_node.Settings.Http.MetricsClients is [_, ..] names)
            return http.Connection.ClientCertificate is { } shown && names.Contains(Principal.Of(shown).Name);
        // A spare, or a node that is not in sync, cannot tell whether authentication is enabled.
        return !isForTenants || _gauges.Status is { IsServing: true } or { Mode: NodeMode.Ready }
            && !_node.Current!.Access.State.IsEnabled;
    }

    private Task RefreshAsync() => Task.WhenAll(_gauges.RefreshAsync(), _spaces?.RefreshAsync() ?? Task.CompletedTask);
}
