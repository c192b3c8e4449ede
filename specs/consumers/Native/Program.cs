using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions;

await using var client = await RecoverKvClient.ConnectAsync(args[0]);
await using var held = await client.LockAsync("native");
var put = await client.Transaction().If(held.IsOwner).Then(Operation.Put("config/Greeting", "native")).CommitAsync();
var change = await client.WatchAsync(KeyRange.Prefix("config/"), new() { FromRevision = put.Revision }).FirstAsync();
Trace.Assert(!RuntimeFeature.IsDynamicCodeSupported);
Trace.Assert(change.Text == "native");
Trace.Assert((await client.GetStatusAsync()).Nodes is [{ IsSequencer: true }]);
await client.CreateSpaceAsync("team", new() { QuotaBytes = 16 << 20 });
Trace.Assert(await client.ListSpacesAsync() is [{ Name: "team" }]);

var builder = Host.CreateEmptyApplicationBuilder(new() { Args = [$"ConnectionStrings:kv={args[0]};Space=team"] });
builder.Configuration.AddRecoverKv(args[0], "config/");
builder.AddRecoverKv("kv").Services.AddRecoverKvCache().AddRecoverKvLocks()
    .AddRecoverKvLeader<Job>("job")
    .AddRecoverKvRegistration("notes/instance", _ => new Note("running"), Json.Default.Note)
    .AddRecoverKvView("notes/", Json.Default.Note)
    .AddDataProtection().PersistKeysToRecoverKv();
using var host = builder.Build();
using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
await host.StartAsync();
Trace.Assert(builder.Configuration["Greeting"] == "native");
var notes = await host.Services.GetRequiredService<LiveView<Note>>().WatchAsync(limit.Token)
    .FirstAsync(snapshot => snapshot.Items.Count == 2);
Trace.Assert(notes.Items["instance"].Text == "running" && notes.Items["job"].Text == "leading");
var (cache, protector) = (host.Services.GetRequiredService<IDistributedCache>(), host.Services.GetDataProtector("a"));
await using (await host.Services.GetRequiredService<IDistributedLockProvider>().AcquireLockAsync("cache"))
    await cache.SetStringAsync("entry", protector.Protect("secret"));
Trace.Assert(protector.Unprotect((await cache.GetStringAsync("entry"))!) == "secret");
await host.StopAsync();

internal sealed record Note(string Text);

[JsonSerializable(typeof(Note))]
internal sealed partial class Json : JsonSerializerContext;

internal sealed class Job(IRecoverKvClient store) : ILeaderJob
{
    public Task RunAsync(Leadership leadership, CancellationToken cancellationToken) =>
        store.PutJsonAsync("notes/job", new Note("leading"), Json.Default.Note, cancellationToken);
}
