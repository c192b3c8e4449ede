using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Spaces.Hosting;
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

    private readonly NodeGauges _gauges;
    private readonly SpaceGauges? _spaces;
    private readonly MeterProvider _provider;
    private RequestDelegate? _scrape;

    public MetricsExport(NodeStore node, Meter meter, SpaceHost? spaces = null)
    {
        var settings = node.Settings;
        _gauges = new NodeGauges(node, meter);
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
                    : null);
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
    public async Task ScrapeAsync(HttpContext http)
    {
        await RefreshAsync();
        // The exporter offers its handler only as a middleware.
        _scrape ??= new ApplicationBuilder(new ServiceCollection().BuildServiceProvider())
            .UseOpenTelemetryPrometheusScrapingEndpoint(_provider, _ => true, null, null, null).Build();
        await _scrape(http);
    }

    /// <summary>Serves <c>/metrics</c> as plain text, with the line that <c>etcdctl check datascale</c> reads. It
    /// cannot parse the empty list of labels that the exporter would write.</summary>
    public async Task ScrapeAsEtcdAsync(HttpContext http)
    {
        const string name = "process_resident_memory_bytes";
        http.Request.Headers.Accept = http.Request.Headers.AcceptEncoding = default;
        await ScrapeAsync(http);
        await http.Response.WriteAsync($"# TYPE {name} gauge\n{name} {Environment.WorkingSet}\n", http.RequestAborted);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _provider.Shutdown(ShutdownMilliseconds);
        _provider.Dispose();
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
