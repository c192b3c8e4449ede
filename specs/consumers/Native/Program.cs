using System.Diagnostics;
using System.Runtime.CompilerServices;
using RecoverKV.Client;

await using var client = await RecoverKvClient.ConnectAsync(args[0]);
await using var held = await client.LockAsync("native");
var put = await client.Transaction().If(held.IsOwner).Then(Operation.Put("config/Greeting", "native")).CommitAsync();
var change = await client.WatchAsync(KeyRange.Prefix("config/"), new() { FromRevision = put.Revision }).FirstAsync();
Trace.Assert(!RuntimeFeature.IsDynamicCodeSupported);
Trace.Assert(change.Text == "native");
Trace.Assert((await client.GetStatusAsync()).Nodes is [{ IsSequencer: true }]);
await client.CreateSpaceAsync("team", new() { QuotaBytes = 16 << 20 });
Trace.Assert(await client.ListSpacesAsync() is [{ Name: "team" }]);
