using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs;

/// <summary>A store without room for more data: it says so, serves what it has, and goes on when there is
/// room.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class FullStoreSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("quota.memory=16MiB", "the memory quota of node", "recoverkv.quota.memory")]
    [InlineData("quota.disk=64MiB", "the disk of node", "is full")]
    public async Task It_refuses_what_adds_data_and_takes_it_again_when_enough_was_deleted(
        string setting, string whose, string which)
    {
        await using var up = await RunningUp.StartWithSettingsAsync(_folder.File("data"), setting);
        await using var client = await RecoverKvClient.ConnectAsync(up.Contact.Split(','));
        var value = new byte[200_000];
        var keys = new List<string>();
        StoreFullException full;
        (int Code, string Output, string Error) put, status;
        do
        {
            up.Timeout.ThrowIfCancellationRequested();
            full = await FillAsync(client, keys, value);
            put = await up.RunAsync(["put", "more", new string('v', 200_000)]);
            status = await up.RunAsync(["status"]);
        }
        // Where it is the disk, a checkpoint may have made room meanwhile; but not for ever more data.
        while (put.Code == 0 || !status.Output.Contains("the store is full: ", StringComparison.Ordinal));

        Assert.Contains(whose, full.Message, StringComparison.Ordinal);
        Assert.Contains(which, full.Message, StringComparison.Ordinal);
        Assert.Equal(3, put.Code);
        Assert.StartsWith(
            "recoverkv: store full: The write was not applied: ", put.Error, StringComparison.Ordinal);
        Assert.Equal(value.Length, (await client.GetAsync(keys[0])).Version!.Value.Length);

        foreach (var key in keys) await client.DeleteAsync(key);
        // Where it is the disk, the next checkpoint makes the room.
        await Poll.UntilAsync(async () => !await IsFullAsync(client));
        Assert.Equal("again", (await client.GetAsync("more")).Text);
    }

    [Theory]
    [InlineData("quota.disk=128MiB", 3, 500_000)]
    [InlineData("quota.disk=128MiB", 100, 5_000)]
    [InlineData("quota.memory=16MiB", 3, 500_000)]
    [Trait(Tier.Name, Tier.Full)]
    public async Task Fast_overwrites_of_a_small_data_set_are_slowed_and_not_refused(string setting, int keys, int size)
    {
        await using var up = await RunningUp.StartWithSettingsAsync(_folder.File("data"), setting);
        await using var client = await RecoverKvClient.ConnectAsync(
            up.Contact.Split(','), new RecoverKvClientOptions { Deadline = TimeSpan.FromSeconds(60) });
        var value = new byte[size];

        // Each caller overwrites one key; together they write 200 MB.
        var callers = Math.Max(keys, 50);
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            for (var i = 0; i < 200_000_000 / size / callers; i++)
                await client.PutAsync($"key{caller % keys}", value, returnPrevious: false);
        }));

        Assert.Equal(keys, (await client.RangeAsync(new() { CountOnly = true })).Count);
    }

    private static async Task<StoreFullException> FillAsync(RecoverKvClient client, List<string> keys, byte[] value)
    {
        while (true)
        {
            Assert.True(keys.Count < 400, "80 MB are beyond the quota");
            var key = keys.Count.ToString(CultureInfo.InvariantCulture);
            if (await RefusalAsync(client, key, value) is { } full) return full;
            keys.Add(key);
        }
    }

    private static async Task<bool> IsFullAsync(RecoverKvClient client) =>
        await RefusalAsync(client, "more", "again"u8.ToArray()) is not null;

    private static async Task<StoreFullException?> RefusalAsync(RecoverKvClient client, string key, byte[] value)
    {
        try
        {
            await client.PutAsync(key, value);
            return null;
        }
        catch (StoreFullException e)
        {
            return e;
        }
    }
}
