using System.Diagnostics;
using System.Diagnostics.Metrics;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Monitoring;

/// <summary>Pushes metrics to a collector. A node without one never loads OpenTelemetry.</summary>
internal sealed class OtlpExport(NodeSettings node, Func<Instrument, bool> isExported, Func<Task> refresh) : IDisposable
{
    // Bounds the last export, which a node that stops waits for.
    private const int ShutdownMilliseconds = 1000;

    // The library allocates each metric's table at once, by default for 2,000 series.
    private const int MaxFixedSeries = 256;

    private static readonly Lock Initialization = new();

    private readonly MeterProvider _provider = NewBuilder()
        .SetResourceBuilder(ResourceBuilder.CreateEmpty()
            .AddService("recoverkv", serviceInstanceId: node.Self.Node.Name)
            .AddEnvironmentVariableDetector())
        .AddMeter(MetricsExport.MeterName, MetricsExport.RuntimeMeterName)
        .AddView(instrument => !isExported(instrument) ? MetricStreamConfiguration.Drop
            : HasOpenLabels(instrument.Name) ? null
            : new() { CardinalityLimit = MaxFixedSeries })
        .AddReader(new OtlpReader(node.Otlp, refresh))
        .Build();

    /// <inheritdoc/>
    public void Dispose()
    {
        _provider.Shutdown(ShutdownMilliseconds);
        _provider.Dispose();
    }

    // The SDK's first use sets the format of trace ids for the whole process.
    private static MeterProviderBuilder NewBuilder()
    {
        lock (Initialization)
        {
            var format = (Activity.DefaultIdFormat, Activity.ForceDefaultIdFormat);
            var builder = Sdk.CreateMeterProviderBuilder();
            (Activity.DefaultIdFormat, Activity.ForceDefaultIdFormat) = format;
            return builder;
        }
    }

    // Whether its labels name key spaces or nodes.
    private static bool HasOpenLabels(string name) => name.Split('.') is [_, "space" or "pool", ..] or [.., "lag", _];

    private sealed class OtlpReader(OtlpSettings settings, Func<Task> refresh)
        : PeriodicExportingMetricReader(ExporterFor(settings), (int)settings.Interval.TotalMilliseconds)
    {
        protected override bool OnCollect(int timeoutMilliseconds)
        {
            // The timer starts with the reader. An export without the provider would make the exporter keep an empty
            // resource, and no later export would name the node.
            if (exporter.ParentProvider is null) return false;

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
