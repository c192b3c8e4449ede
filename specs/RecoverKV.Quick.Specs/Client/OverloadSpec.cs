using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

#pragma warning disable CA1859 // The overloads of the interface are checked too.

/// <summary>Calls that fit several overloads compile and keep their meaning. The form of each call is what is checked:
/// do not simplify it.</summary>
public sealed class OverloadSpec
{
    private static readonly CancellationToken None = CancellationToken.None;

    [Fact]
    public async Task A_get_with_default_or_zero_is_linearizable()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");
        Func<Key, ReadConsistency, CancellationToken, Task<GetResult>> method = client.GetAsync;
        IRecoverKvClient face = client;

        var results = await Task.WhenAll(
            client.GetAsync("k", default), client.GetAsync("k", 0), client.GetAsync("k", new()),
            client.GetAsync("k", default, default), client.GetAsync("k", cancellationToken: default),
            client.GetAsync(new("k"), cancellationToken: None), client.GetAsync("k"u8.ToArray(), None),
            method("k", default, None), face.GetAsync("k", default), face.GetAsync("k", None),
            face.GetAsync("k", cancellationToken: None));

        Assert.All(results, result => Assert.True(result is { Text: "v", IsStale: false }));
    }

    [Fact]
    public async Task A_delete_of_default_is_still_an_empty_key_and_not_all_keys()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");
        IRecoverKvClient face = client;
        Task<WriteResult>[] calls =
        [
            client.DeleteAsync(default), client.DeleteAsync(new()), client.DeleteAsync(default, None),
            client.DeleteAsync(new(""), cancellationToken: default), client.DeleteAsync(Array.Empty<byte>()),
            face.DeleteAsync(default), face.DeleteAsync(new(), None),
        ];

        foreach (var call in calls) await Assert.ThrowsAsync<InvalidRequestException>(() => call);
        Assert.True((await client.GetAsync("k")).Exists);
    }

    [Fact]
    public async Task Scans_and_ranges_still_take_target_typed_options()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");
        IRecoverKvClient face = client;
        IAsyncEnumerable<ScanItem>[] scans =
        [
            client.ScanAsync(default), client.ScanAsync(null), client.ScanAsync(new()), client.ScanAsync(0),
            client.ScanAsync(default, default), client.ScanAsync(new() { Limit = 1 }, None), face.ScanAsync(default),
            face.ScanAsync(new() { Limit = 1 }),
        ];
        var ranges = await Task.WhenAll(
            client.RangeAsync(new()), client.RangeAsync(new(), default), client.RangeAsync(new() { Limit = 1 }),
            client.RangeAsync(new() { Limit = 1 }, cancellationToken: None), face.RangeAsync(new() { Limit = 1 }));

        foreach (var scan in scans) Assert.Single(scan.ToBlockingEnumerable());
        Assert.All(ranges, range => Assert.Equal(1, range.Count));
        await Assert.ThrowsAsync<ArgumentNullException>("query", () => client.RangeAsync(default!));
    }

    [Fact]
    public async Task Connecting_to_null_or_a_collection_still_means_contact_points()
    {
        await Assert.ThrowsAsync<ArgumentNullException>("texts", () => RecoverKvClient.ConnectAsync(null!));
        await Assert.ThrowsAsync<ArgumentNullException>("texts", () => RecoverKvClient.ConnectAsync(default!, null));
        await Assert.ThrowsAsync<ArgumentException>(() => RecoverKvClient.ConnectAsync([]));
    }
}
