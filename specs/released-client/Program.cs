// An application with one client, which writes, reads, watches and holds a lease until its standard input ends. It
// never repeats a call. The first failed call or wrong result ends it with an unhandled exception.
//
// Arguments: the addresses of the nodes. It answers each line of input when every worker has made progress since.
// It logs in as "app", in the key space $RECOVERKV_SPACE.

using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

const int Workers = 4, RoundsOfProgress = 20;

await using var client = await RecoverKvClient.ConnectAsync(
    args,
    new() { User = "app", Password = "app-password", Space = Environment.GetEnvironmentVariable("RECOVERKV_SPACE") });
await using var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(10));
var start = await client.PutAsync("leased", "here", new PutOptions { Lease = lease.Id });
using var stop = new CancellationTokenSource();
var rounds = new int[Workers];
var watched = new int[Workers];

var workers = Enumerable.Range(0, Workers).Select(WorkAsync).ToList();
List<Task> background = [.. workers, WatchAsync()];
while (await UnlessFailedAsync(Task.Run(Console.ReadLine)) is not null)
{
    int[] goals = [.. rounds.Select(done => done + RoundsOfProgress)];
    Console.WriteLine(await UnlessFailedAsync(UntilWatchedAsync(goals)));
}

await stop.CancelAsync();
await Task.WhenAll(workers);
background.RemoveAll(workers.Contains);
var total = await UnlessFailedAsync(UntilWatchedAsync(rounds));
for (var worker = 0; worker < Workers; worker++)
{
    for (var round = 0; round < rounds[worker]; round++) await ExpectAsync($"load/{worker}/{round}", $"{round}");
}

await ExpectAsync("leased", "here");
Console.WriteLine(total);

async Task WorkAsync(int worker)
{
    for (var round = 0; !stop.IsCancellationRequested; rounds[worker] = ++round)
    {
        await client.PutAsync($"load/{worker}/{round}", $"{round}");
        await ExpectAsync($"load/{worker}/{round}", $"{round}");
        var count = await client.IncrementAsync($"count/{worker}");
        Check(count == round + 1, $"increment {round + 1} returned {count}");
        await Task.Delay(10);
    }
}

async Task WatchAsync()
{
    var options = new WatchOptions { FromRevision = start.Revision };
    await foreach (var change in client.WatchAsync(KeyRange.Prefix("load/"), options))
    {
        var key = change.Item.Key.ToString();
        var worker = key["load/".Length] - '0';
        Check(key == $"load/{worker}/{watched[worker]}", $"the watch delivered {key} for round {watched[worker]}");
        watched[worker]++;
    }

    Check(false, "the watch ended");
}

async Task<int> UntilWatchedAsync(int[] goals)
{
    while (goals.Where((goal, worker) => watched[worker] < goal).Any()) await Task.Delay(10);
    return goals.Sum();
}

async Task ExpectAsync(string key, string value)
{
    var found = (await client.GetAsync(key)).Version is { } read ? Encoding.UTF8.GetString(read.Value.Span) : null;
    Check(found == value, $"{key} is {found ?? "missing"}, expected {value}");
}

async Task<T> UnlessFailedAsync<T>(Task<T> task)
{
    await await Task.WhenAny([.. background, task]);
    return await task;
}

static void Check(bool holds, string otherwise)
{
    if (!holds) throw new InvalidDataException(otherwise);
}
