using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.EntityFrameworkCore;
using OpenTelemetry;
using OpenTelemetry.Trace;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Hosting;

// An application with EF Core, OpenTelemetry and Akka.NET of its own. Its arguments are a port and the native client.
var port = int.Parse(args[0]);
var spans = new Spans();
var builder = WebApplication.CreateBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
await using var server = await builder.StartRecoverKvServerAsync($$"""
    recoverkv { node = app, members = ["app@127.0.0.1:{{port}}"], data = data }
    recoverkv.http { enabled = on, port = {{port + 1}} }
    """);
builder.Configuration.AddRecoverKv(server.Endpoint, "config/");
builder.Services.AddRecoverKv(server.Endpoint).AddRecoverKvLocks().AddSqlite<Shop>("Data Source=shop.db");
builder.Services.AddDataProtection().PersistKeysToRecoverKv();
builder.Services.AddOpenTelemetry()
    .WithTracing(t => t.AddSource("*").SetSampler<AlwaysOnSampler>().AddProcessor(spans));
builder.Services.AddAkka("shop", akka => akka.WithRecoverKv([server.Endpoint]));

await using var app = builder.Build();
app.MapGet("/", async (Shop shop, IDistributedLockProvider locks, IRequiredActor<RecoverKvStore> store) =>
{
    await using var handle = await locks.AcquireLockAsync("orders");
    await shop.Database.EnsureCreatedAsync();
    shop.Add(new Order(1, (await store.ActorRef.Ask<ValueRead>(new Get("config/Greeting"))).Text!));
    await shop.SaveChangesAsync();
    return (await shop.Orders.Where(order => order.Id > 0).ToListAsync()).Single().Text;
});
app.Urls.Add($"http://127.0.0.1:{port + 2}");
await app.StartAsync();

using var native = Process.Start(args[1], server.Endpoint);
await native.WaitForExitAsync();
Trace.Assert(native.ExitCode == 0);
Trace.Assert(SpinWait.SpinUntil(() => app.Configuration["Greeting"] == "native", 30_000));
using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
Trace.Assert((await http.GetStringAsync($"{server.HttpUrl}/metrics")).Contains("recoverkv_keys"));
Trace.Assert(await http.GetStringAsync(app.Urls.Single()) == "native");
var protector = app.Services.GetDataProtector("test");
Trace.Assert(protector.Unprotect(protector.Protect("secret")) == "secret");
await app.StopAsync();
// The node's own HTTP requests are not in the application's traces.
Trace.Assert(spans.Sources.Count(source => source == "Microsoft.AspNetCore") == 1);
Trace.Assert(spans.Sources.Contains("RecoverKV.Client") && server.Completion.IsCompletedSuccessfully);

internal sealed record Order(int Id, string Text);

internal sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();
}

internal sealed class Spans : BaseProcessor<Activity>
{
    public ConcurrentQueue<string> Sources { get; } = [];

    public override void OnEnd(Activity data) => Sources.Enqueue(data.Source.Name);
}
