using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Applications;

/// <summary>One load of specs/etcd-bench/loads.go, through the native client or an actor.</summary>
internal sealed class CallLoad(string prefix, int keys, int bytes, int callers)
{
    private const string Target = "written/";
    private const int RangeKeys = 100, TransactionKeys = 64;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly byte[] _value = new byte[bytes];
    private readonly long[] _revisions = new long[callers];

    private string AnyKey => KeyOf(Random.Shared.Next(keys));

    private RangeQuery All => new() { Range = KeyRange.Prefix(prefix) };

    /// <summary>Runs the load of each line of its input, and prints the number of calls and their seconds.</summary>
    public static async Task RunAsync(string contacts, string addresses, string[] files)
    {
        var tls = files is [var authority, var certificate, var key]
            ? new TlsOptions { Authority = authority, Certificate = certificate, Key = key }
            : null;
        await using var client = await RecoverKvClient.ConnectAsync(contacts, new() { Tls = tls });
        using var system = ActorSystem.Create("load", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var local = system.ActorOf(RecoverKvStore.Props(client));
        var remote = system.ActorOf(RecoverKvStore.RemoteProps(addresses.Split(','), tls));
        var lease = (await client.GrantLeaseAsync(Hour, keepAlive: false)).Id;
        while (Console.ReadLine()?.Split(' ') is [var via, var operation, var prefix, .. var rest])
        {
            var numbers = Array.ConvertAll(rest, text => double.Parse(text, CultureInfo.InvariantCulture));
            var (load, seconds) = (new CallLoad(prefix, (int)numbers[0], (int)numbers[1], (int)numbers[2]), numbers[3]);
            using var end = new CancellationTokenSource();
            var call = via != "native" ? load.ThroughActor(via == "local" ? local : remote, operation, lease)
                : operation == "event" ? await load.PutUntilEventAsync(client, end.Token)
                : load.ThroughClient(client, operation, lease);
            var clock = Stopwatch.StartNew();
            var calls = await RepeatAsync((int)numbers[2], seconds, call);
            Console.WriteLine(FormattableString.Invariant($"{calls} {clock.Elapsed.TotalSeconds}"));
            await end.CancelAsync();
        }
    }

    public static async Task<long> RepeatAsync(int callers, double seconds, Func<int, Task> call)
    {
        var (clock, count) = (Stopwatch.StartNew(), 0L);
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            for (; clock.Elapsed.TotalSeconds < seconds; Interlocked.Increment(ref count)) await call(caller);
        }));
        return count;
    }

    private static void Expect(long expected, long? actual)
    {
        if (actual != expected) throw new InvalidDataException($"expected {expected}, got {actual}");
    }

    private string KeyOf(int number) => $"{prefix}{number:D10}";

    private RangeQuery AnyRange()
    {
        var from = Random.Shared.Next(keys - RangeKeys);
        return new() { Range = KeyRange.Between(KeyOf(from), KeyOf(from + RangeKeys)) };
    }

    private Transaction Puts()
    {
        var numbers = Enumerable.Range(Random.Shared.Next(keys - TransactionKeys), TransactionKeys);
        return new([], [.. numbers.Select(number => Operation.Put(Target + KeyOf(number), _value))], []);
    }

    private Transaction Update(int caller)
    {
        var key = Target + KeyOf(caller);
        return new([Condition.Unchanged(key, _revisions[caller])], [Operation.Put(key, _value)], [Operation.Get(key)]);
    }

    private void Updated(int caller, long revision, IReadOnlyList<OperationOutcome> outcomes) =>
        _revisions[caller] = outcomes[0].Items is [var current] ? current.ModRevision : revision;

    private Func<int, Task> ThroughClient(RecoverKvClient client, string operation, long lease)
    {
        return operation switch
        {
            "get" => async _ => Expect(bytes, (await client.GetAsync(AnyKey)).Version?.Value.Length),
            "stale" => async _ => Expect(bytes, (await client.GetStaleAsync(AnyKey)).Version?.Value.Length),
            "range" => async _ => Expect(RangeKeys, (await client.RangeAsync(AnyRange())).Items.Count),
            "list" => async _ => Expect(keys, await client.ScanAsync(All.Range).CountAsync()),
            "count" => async _ => Expect(keys, (await client.RangeAsync(All with { CountOnly = true })).Count),
            "keep-alive" => async _ => Expect(lease, (await client.KeepAliveAsync(lease))?.Lease),
            "time-to-live" => async _ => Expect(lease, (await client.GetLeaseAsync(lease))?.Lease),
            "put" => _ => client.PutAsync(Target + AnyKey, _value, returnPrevious: false),
            "txn-puts" => _ => client.TransactAsync(Puts()),
            "update" => UpdateAsync,
            "delete" => _ => PutAndDeleteAsync(Target + AnyKey),
            "lease" => async _ =>
                await client.RevokeLeaseAsync((await client.GrantLeaseAsync(Hour, keepAlive: false)).Id),
            "lock" => async _ => await (await client.LockAsync($"{Target}lock")).DisposeAsync(),
            _ => throw new ArgumentException($"no operation {operation}"),
        };

        async Task UpdateAsync(int caller)
        {
            var result = await client.TransactAsync(Update(caller));
            Updated(caller, result.Revision, result.Outcomes);
        }

        async Task PutAndDeleteAsync(string key)
        {
            await client.PutAsync(key, _value, returnPrevious: false);
            await client.DeleteAsync(key, returnPrevious: false);
        }
    }

    private async Task<Func<int, Task>> PutUntilEventAsync(RecoverKvClient client, CancellationToken end)
    {
        var from = (await client.PutAsync(Target + AnyKey, _value, end)).Revision + 1;
        var events = client.WatchAsync(KeyRange.Prefix(Target + prefix), new() { FromRevision = from }, end)
            .GetAsyncEnumerator(end);
        return async _ =>
        {
            var put = await client.PutAsync(Target + AnyKey, _value, returnPrevious: false, end);
            Expect(put.Revision, await events.MoveNextAsync() ? events.Current.Revision : null);
        };
    }

    private Func<int, Task> ThroughActor(IActorRef store, string operation, long lease)
    {
        return operation switch
        {
            "get" => _ => GetAsync(ReadConsistency.Linearizable),
            "stale" => _ => GetAsync(ReadConsistency.Stale),
            "range" => async _ => Expect(RangeKeys, (await store.Ask<RangePage>(new GetRange(AnyRange()))).Items.Count),
            "list" => _ => ListAsync(),
            "count" => async _ =>
                Expect(keys, (await store.Ask<RangePage>(new GetRange(All with { CountOnly = true }))).Count),
            "keep-alive" => _ => store.Ask<LeaseRenewed>(new LeaseKeepAlive(lease)),
            "time-to-live" => _ => store.Ask<LeaseInfo>(new LeaseTimeToLive(lease)),
            "put" => _ => store.Ask<Written>(new Put(Target + AnyKey, _value)),
            "txn-puts" => _ => store.Ask<Transacted>(new Transact(Puts())),
            "update" => UpdateAsync,
            "delete" => _ => PutAndDeleteAsync(Target + AnyKey),
            "lease" => async _ => await store.Ask<LeaseRevoked>(
                new LeaseRevoke((await store.Ask<LeaseGranted>(new LeaseGrant(Hour))).Lease)),
            _ => throw new ArgumentException($"no operation {operation}"),
        };

        async Task GetAsync(ReadConsistency consistency) => Expect(
            bytes, (await store.Ask<ValueRead>(new Get(AnyKey) { Consistency = consistency })).Value?.Bytes.Length);

        async Task ListAsync()
        {
            var count = 0;
            for (var request = new GetRange(All); request is not null;)
            {
                var page = await store.Ask<RangePage>(request);
                (count, request) = (count + page.Items.Count, request.After(page));
            }

            Expect(keys, count);
        }

        async Task UpdateAsync(int caller)
        {
            var result = await store.Ask<Transacted>(new Transact(Update(caller)));
            Updated(caller, result.Revision, result.Outcomes);
        }

        async Task PutAndDeleteAsync(string key)
        {
            await store.Ask<Written>(new Put(key, _value));
            await store.Ask<Written>(new Delete(key));
        }
    }
}
