// A small shop on RecoverKV. Start a cluster with `recoverkv up`, before or after this program. See docs/use/dotnet.md.
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Options;
using OpenTelemetry;
using RecoverKV.Client;

var builder = WebApplication.CreateBuilder(args);
var connection = builder.Configuration.GetSection("RecoverKV");

// The key config/shop/Shop/Greeting overrides the setting Shop:Greeting while the program runs.
builder.Configuration.AddRecoverKv(connection, prefix: "config/shop/", optional: true);
builder.Services.Configure<ShopOptions>(builder.Configuration.GetSection("Shop"));

builder.Services.AddRecoverKv();
builder.Services.AddHealthChecks().AddRecoverKv();

// The cache has a client of its own with a shorter deadline. It could use another cluster.
builder.Services.AddKeyedRecoverKv("cache", connection, options => options.Deadline = TimeSpan.FromSeconds(5));
builder.Services.AddRecoverKvCache(options => options.ClientName = "cache");
builder.Services.AddHybridCache();

var telemetry = builder.Services.AddOpenTelemetry()
    .WithMetrics(metrics => metrics.AddMeter(RecoverKvTelemetry.MeterName))
    .WithTracing(tracing => tracing.AddSource(RecoverKvTelemetry.ActivitySourceName));
if (builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"] is not null) telemetry.UseOtlpExporter();

builder.Services.AddProblemDetails();

var app = builder.Build();
app.UseExceptionHandler(new ExceptionHandlerOptions
{
    StatusCodeSelector = error => error switch
    {
        BadHttpRequestException or InvalidRequestException => StatusCodes.Status400BadRequest,
        NotDoneException => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    },
});
app.MapHealthChecks("/health");

app.MapGet("/", (IOptionsMonitor<ShopOptions> shop) => shop.CurrentValue.Greeting);

// Each request counts exactly once, also during a fail-over.
app.MapPost("/orders", (IRecoverKvClient store, CancellationToken cancel) => store.IncrementAsync("orders", 1, cancel));

app.MapPut("/products/{id}", async (string id, Product product, IRecoverKvClient store, HybridCache cache) =>
{
    await store.PutJsonAsync($"products/{id}", product);
    await cache.RemoveAsync($"product/{id}");
    return Results.NoContent();
});

app.MapGet("/products/{id}", async (string id, IRecoverKvClient store, HybridCache cache, CancellationToken cancel) =>
{
    var product = await cache.GetOrCreateAsync(
        $"product/{id}", async token => await store.GetJsonAsync<Product>($"products/{id}", token),
        tags: ["products"], cancellationToken: cancel);
    return product is null ? Results.NotFound() : Results.Ok(product);
});

app.MapGet("/products", (IRecoverKvClient store, CancellationToken cancel) =>
    store.ScanAsync(KeyRange.Prefix("products/"), cancel).Select(item => item.Json<Product>()));

app.MapDelete("/products", async (IRecoverKvClient store, HybridCache cache) =>
{
    var deleted = await store.DeleteAsync(KeyRange.Prefix("products/"));
    await cache.RemoveByTagAsync("products");
    return deleted.Count;
});

app.Run();

internal sealed record Product(string Name, decimal Price);

internal sealed class ShopOptions
{
    public string Greeting { get; set; } = "";
}
