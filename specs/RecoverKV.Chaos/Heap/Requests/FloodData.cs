using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>Fills a node, and names what the floods read and write.</summary>
internal static class FloodData
{
    public const string Prefix = "d/", PrefixEnd = "d0";

    /// <summary>A key of the data that changes during every flood.</summary>
    public const string Changing = "d/changing";

    /// <summary>A key with the largest value, which no flood changes.</summary>
    public const string Large = "d/-large";

    /// <summary>The name of the original's client.</summary>
    public const string ClientId = "flood";

    private const int BatchKeys = 128, LeasesAtOnce = 1000;

    private static readonly byte[][] Values = [new byte[100], new byte[20_000], new byte[1_000_000]];

    public static KeyRange Range => KeyRange.Prefix(Prefix);

    /// <summary>Callers take turns at three sizes.</summary>
    public static byte[] ValueOf(int caller) => Values[caller % Values.Length];

    /// <summary>The key that a caller writes.</summary>
    public static string KeyOf(int caller) => $"w/{caller % Values.Length}";

    /// <summary>Stores some of everything, fills the rest of the quota, and frees enough for overwrites.</summary>
    /// <returns>The number of leases, whose ids begin at 1.</returns>
    public static async Task<int> FillAsync(RecoverKvClient client, Fill fill, CancellationToken cancellation)
    {
        var (batches, leases, users) = (0, 0, 0);
        foreach (var key in (string[])["spare/0", "spare/1", "spare/2", Large])
            await client.PutAsync(key, Values[^1], cancellation);
        for (var i = 0; i < Values.Length; i++) await client.PutAsync(KeyOf(i), Values[i], cancellation);
        await client.PutAsync(Changing, Values[1], cancellation);
        for (var i = 0; i < 40; i++) await PutAsync(BatchKeys, 8);
        await GrantAsync();
        for (var i = 0; i < 100; i++) await AddUserAsync();
        if (fill == Fill.Users) await RepeatAsync(32, AddUserAsync);
        await (fill switch
        {
            Fill.Leases => RepeatAsync(1, GrantAsync),
            Fill.SmallKeys => RepeatAsync(4, () => PutAsync(BatchKeys, 8)),
            _ => RepeatAsync(2, () => PutAsync(1, 100_000)),
        });
        await client.DeleteAsync(KeyRange.Prefix("spare/"), cancellation);
        return leases;

        Task PutAsync(int count, int bytes)
        {
            var first = count * Interlocked.Increment(ref batches) + (count == 1 ? 1 << 30 : 0);
            var puts = Enumerable.Range(first, count).Select(i => Operation.Put($"{Prefix}{i:x8}", new byte[bytes]));
            return client.TransactAsync(new Transaction([], [.. puts], []), cancellation);
        }

        async Task GrantAsync()
        {
            await Task.WhenAll(Enumerable.Range(1 + leases, LeasesAtOnce)
                .Select(id => client.GrantLeaseAsync(TimeSpan.FromDays(1), id, keepAlive: false, cancellation)));
            leases += LeasesAtOnce;
        }

        async Task AddUserAsync()
        {
            var name = $"name{Interlocked.Increment(ref users)}";
            await client.AddRoleAsync(name, cancellation);
            await client.AddUserAsync(name, password: null, cancellation);
            await client.GrantRoleAsync(name, name, cancellation);
        }
    }

    private static Task RepeatAsync(int callers, Func<Task> add) => Task.WhenAll(
        Enumerable.Range(0, callers).Select(async _ =>
        {
            try
            {
                while (true) await add();
            }
            catch (Exception e) when (e is StoreFullException or InvalidRequestException)
            {
                // The quota, or the limit of users, is reached.
            }
        }));
}
