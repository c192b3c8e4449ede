using System.Diagnostics.Metrics;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Monitoring;

/// <summary>Exports a node's metrics and those of the .NET runtime through OpenTelemetry: to Prometheus on the HTTP
/// port and on etcd's, and to an OTLP collector. A node that does neither never loads the library.</summary>
internal sealed class MetricsExport : IDisposable
{
    /// <summary>The name of a node's meter.</summary>
    public const string MeterName = "RecoverKV.Node";

    // Bounds the last export, which a node that stops waits for.
    private const int ShutdownMilliseconds = 1000;

    // The library allocates each metric's table at once, by default for 2,000 series.
    private const int MaxFixedSeries = 256;

    private readonly NodeStore _node;
    private readonly NodeGauges _gauges;
    private readonly SpaceGauges? _spaces;
    private readonly MeterProvider _provider;
    private RequestDelegate? _scrape;

    public MetricsExport(NodeStore node, Meter meter, KeySpaces? spaces = null)
    {
        var settings = node.Settings;
        (_node, _gauges) = (node, new NodeGauges(node, meter));
        if (spaces is not null) _spaces = new SpaceGauges(spaces, meter);
        var builder = Sdk.CreateMeterProviderBuilder()
            .SetResourceBuilder(ResourceBuilder.CreateEmpty()
                .AddService("recoverkv", serviceInstanceId: settings.Self.Node.Name)
                .AddEnvironmentVariableDetector())
            .AddMeter(MeterName, "System.Runtime")
            // Prometheus reserves this suffix for histograms, and the runtime's sizes of that name are of little use.
            .AddView(instrument =>
                instrument.Name.EndsWith(".count", StringComparison.Ordinal) || IsOfOtherNode(instrument.Meter)
                    ? MetricStreamConfiguration.Drop
                    : HasOpenLabels(instrument.Name) ? null : new() { CardinalityLimit = MaxFixedSeries });
        if (settings.Http.Enabled || settings.Etcd.Enabled)
        {
            builder.AddPrometheusExporter(prometheus =>
                (prometheus.ScrapeResponseCacheDurationMilliseconds, prometheus.ScopeInfoEnabled) = (0, false));
        }

        if (settings.Otlp.Endpoint is not null) builder.AddReader(new OtlpReader(settings.Otlp, RefreshAsync));
        _provider = builder.Build();

        // The meters of all nodes in this process have the same name.
        bool IsOfOtherNode(Meter other) => other.Name == MeterName && other != meter;
    }

    /// <summary>Serves <c>/metrics</c>.</summary>
    public Task ScrapeAsync(HttpContext http) => ScrapeAsync(http, isForTenants: false);

    /// <summary>Serves <c>/metrics</c> as plain text, so that etcd's series can follow.</summary>
    public Task ScrapeAsEtcdAsync(HttpContext http)
    {
        http.Request.Headers.Accept = http.Request.Headers.AcceptEncoding = default;
        return ScrapeAsync(http, isForTenants: true);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _provider.Shutdown(ShutdownMilliseconds);
        _provider.Dispose();
    }

    // Whether its labels name key spaces or nodes.
    private static bool HasOpenLabels(string name) => name.Split('.') is [_, "space" or "pool", ..] or [.., "lag", _];

    private async Task ScrapeAsync(HttpContext http, bool isForTenants)
    {
        await RefreshAsync();
        // The exporter offers its handler only as a middleware.
        _scrape ??= new ApplicationBuilder(new ServiceCollection().BuildServiceProvider())
            .UseOpenTelemetryPrometheusScrapingEndpoint(_provider, _ => true, null, null, null).Build();
        await (ShowsSpaces(http, isForTenants) ? _scrape(http) : WithoutSpacesAsync(http, _scrape));
    }

    private bool ShowsSpaces(HttpContext http, bool isForTenants)
    {
        if (_node.Settings.Http.MetricsClients is [_, ..] names)
            return http.Connection.ClientCertificate is { } shown && names.Contains(Principal.Of(shown).Name);
        // A spare, or a node that is not in sync, cannot tell whether authentication is enabled.
        return !isForTenants || _gauges.Status is { IsServing: true } or { Mode: NodeMode.Ready }
            && !_node.Current!.Access.State.IsEnabled;
    }

    // Concurrent scrapes share one collection, so only its text can differ by client.
    private static async Task WithoutSpacesAsync(HttpContext http, RequestDelegate scrape)
    {
        using var all = new MemoryStream();
        var inner = new DefaultHttpContext { Response = { Body = all } };
        await scrape(inner);
        (http.Response.StatusCode, http.Response.ContentType) = (inner.Response.StatusCode, inner.Response.ContentType);
        var lines = Encoding.UTF8.GetString(all.ToArray()).Split('\n').Where(line => !SpaceGauges.NamesTenant(line));
        await http.Response.WriteAsync(string.Join('\n', lines), http.RequestAborted);
    }

    private Task RefreshAsync() => Task.WhenAll(_gauges.RefreshAsync(), _spaces?.RefreshAsync() ?? Task.CompletedTask);

    private sealed class OtlpReader(OtlpSettings settings, Func<Task> refresh)
        : PeriodicExportingMetricReader(ExporterFor(settings), (int)settings.Interval.TotalMilliseconds)
    {
        protected override bool OnCollect(int timeoutMilliseconds)
        {
            // The reader has a thread of its own, and its interface is synchronous.
            refresh().GetAwaiter().GetResult();
            return base.OnCollect(timeoutMilliseconds);
        }

        // The options also read OpenTelemetry's variables, such as OTEL_EXPORTER_OTLP_HEADERS.
        private static OtlpMetricExporter ExporterFor(OtlpSettings settings) => new(new OtlpExporterOptions
        {
            Endpoint = settings.Endpoint!,
            Protocol = settings.UsesGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf,
        });
    }
}
