using System.Net;
using System.Text;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace RecoverKV.Specs.Monitoring;

public sealed class OtlpSpec
{
    // With 1ms, the first export is due while the library is still being set up.
    [Theory]
    [InlineData("grpc", "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", "100ms")]
    [InlineData("http", "/v1/metrics", "100ms")]
    [InlineData("http", "/v1/metrics", "1ms")]
    public async Task A_node_pushes_its_metrics_and_stops_although_the_collector_hangs(
        string protocol, string path, string interval)
    {
        var ports = Ports.Take(2);
        var exports = Channel.CreateUnbounded<(string Path, string? Token, string Body)>();
        await using var collector = Collector(ports[1], protocol == "grpc", async http =>
        {
            // Protobuf holds names as plain bytes.
            using var reader = new StreamReader(http.Request.Body, Encoding.Latin1);
            var body = await reader.ReadToEndAsync();
            // The first exports, from before the replica has started, succeed.
            if (body.Contains("recoverkv.keys", StringComparison.Ordinal))
            {
                exports.Writer.TryWrite((http.Request.Path, http.Request.Headers["token"], body));
                await Task.Delay(Timeout.Infinite, http.RequestAborted);
            }

            http.Response.ContentType = http.Request.ContentType;
            if (http.Response.SupportsTrailers()) http.Response.Headers.GrpcStatus = "0";
        });
        await collector.StartAsync();
        using var folder = new TemporaryFolder();
        await using var node = new MonitoredNode(folder, "pusher", $$"""
            members = ["pusher@127.0.0.1:{{ports[0]}}"]
            otlp { endpoint = "http://127.0.0.1:{{ports[1]}}", protocol = {{protocol}}, interval = {{interval}} }
            """);
        node.Environment["OTEL_EXPORTER_OTLP_HEADERS"] = "token=open";
        // Far longer than the spec waits for the stop.
        node.Environment["OTEL_EXPORTER_OTLP_TIMEOUT"] = "3600000";
        node.Start();

        var export = await exports.Reader.ReadAsync().AsTask().WaitAsync(Poll.Limit);

        Assert.Equal((path, "open"), (export.Path, export.Token));
        Assert.All(
            ["service.instance.id", "pusher", "RecoverKV.Node", "recoverkv.requests", "dotnet.process.cpu.time"],
            name => Assert.Contains(name, export.Body, StringComparison.Ordinal));
        await node.StopAsync();
    }

    internal static WebApplication Collector(int port, bool isGrpc, RequestDelegate serve)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, port, listen => listen.Protocols = isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
        var collector = builder.Build();
        collector.Run(serve);
        return collector;
    }
}
