using System.Buffers;
using System.IO.Pipelines;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Primitives;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Extensions;

namespace RecoverKV.MultiNode.Specs.Adapters;

/// <summary>The cache, the configuration provider, the health check and their registration keep the contracts of
/// Microsoft.Extensions.</summary>
[Collection(nameof(SharedNode))]
public sealed class ExtensionsContractSpec(OneNode node)
{
    private readonly string _prefix = $"{Guid.NewGuid()}/";

    [Fact]
    public async Task The_cache_tells_keys_apart_by_case_and_shares_no_array_with_its_caller()
    {
        await using var services = Services().BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();
        byte[] value = [1];

        var setting = cache.SetAsync("key", value);
        value[0] = 2;
        await setting;
        (await cache.GetAsync("key"))![0] = 3;

        Assert.Equal([1], await cache.GetAsync("key"));
        Assert.Null(await cache.GetAsync("Key"));
        Assert.Throws<ArgumentNullException>("value", () => cache.Set("key", null!));
        Assert.Throws<ArgumentNullException>("options", () => cache.Set("key", value, null!));
    }

    [Fact]
    public async Task The_cache_takes_segments_appends_to_a_buffer_and_finds_an_empty_entry()
    {
        await using var services = Services().BuildServiceProvider();
        var cache = (IBufferDistributedCache)services.GetRequiredService<IDistributedCache>();
        var (pipe, data, buffer) = (new Pipe(), new byte[20_000], new ArrayBufferWriter<byte>());
        Random.Shared.NextBytes(data);
        foreach (var chunk in data.Chunk(1000)) pipe.Writer.Write(chunk);
        await pipe.Writer.CompleteAsync();
        var segments = (await pipe.Reader.ReadAsync()).Buffer;
        Assert.False(segments.IsSingleSegment);

        await cache.SetAsync("segments", segments, new());
        await cache.SetAsync("empty", ReadOnlySequence<byte>.Empty, new());

        buffer.Write<byte>([7]);
        Assert.True(cache.TryGet("empty", buffer));
        Assert.False(cache.TryGet("absent", buffer));
        Assert.True(cache.TryGet("segments", buffer));
        Assert.Equal([7, .. data], buffer.WrittenSpan.ToArray());
    }

    [Fact]
    public async Task A_call_of_the_cache_with_a_cancelled_token_changes_nothing()
    {
        await using var services = Services().BuildServiceProvider();
        var (cache, cancelled) = (services.GetRequiredService<IDistributedCache>(), new CancellationToken(true));
        await cache.SetStringAsync("k", "kept");

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cache.SetStringAsync("k", "other", cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cache.RemoveAsync("k", cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cache.RefreshAsync("k", cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cache.GetAsync("k", cancelled));

        await cache.SetStringAsync("later", "write");
        Assert.Equal("kept", await cache.GetStringAsync("k"));
    }

    [Fact]
    public async Task The_cache_replaces_another_one_and_repeated_registrations_give_one_client()
    {
        var collection = Services(new ServiceCollection().AddDistributedMemoryCache());
        await using var services = Services(collection).AddDistributedMemoryCache()
            .BuildServiceProvider(new ServiceProviderOptions { ValidateOnBuild = true, ValidateScopes = true });

        await using (var scope = services.CreateAsyncScope())
            await scope.ServiceProvider.GetRequiredService<IDistributedCache>().SetStringAsync("k", "v");

        Assert.True((await Assert.Single(services.GetServices<IRecoverKvClient>()).GetAsync(_prefix + "k")).Exists);
    }

    [Fact]
    public async Task The_health_check_has_its_name_and_tags_and_passes_a_cancellation_on()
    {
        var collection = Services().AddLogging();
        collection.AddHealthChecks().AddRecoverKv(name: "store", tags: ["ready"], timeout: Timeout.InfiniteTimeSpan);
        await using var services = collection.BuildServiceProvider();
        HealthCheckRegistration? seen = null;

        var report = await services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => (seen = check).Tags.Contains("ready"));

        Assert.Equal(HealthStatus.Healthy, report.Entries["store"].Status);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => seen!.Factory(services).CheckHealthAsync(new() { Registration = seen }, new(true)));
    }

    [Fact]
    public async Task Settings_bind_to_arrays_and_an_empty_value_hides_an_earlier_source()
    {
        for (var i = 0; i < 11; i++) await node.Client.PutAsync($"{_prefix}Ports/{i}", $"{i}");
        await node.Client.PutAsync(_prefix + "NAME", "");
        using var configuration = new ConfigurationManager();

        Add(configuration.AddInMemoryCollection([new("name", "earlier"), new("ports:11", "11")]));

        Assert.Equal(Enumerable.Range(0, 12), configuration.GetSection("ports").Get<int[]>());
        Assert.Equal("", configuration["Name"]);
        Assert.Equal(2, configuration.GetChildren().Count());
        Assert.Contains($"'{_prefix}'", configuration.GetDebugView());
    }

    [Fact]
    public async Task Reload_reads_the_keys_again_and_discards_values_that_were_set_in_memory()
    {
        await node.Client.PutAsync(_prefix + "k", "stored");
        using var configuration = new ConfigurationManager();
        Add(configuration);
        configuration["k"] = "in memory";
        Assert.Equal("in memory", configuration["k"]);

        ((IConfigurationRoot)configuration).Reload();

        Assert.Equal("stored", configuration["k"]);
    }

    [Fact]
    public async Task Reload_overtakes_a_watch_that_lags_and_the_watch_does_not_undo_it()
    {
        using var configuration = new ConfigurationManager();
        Add(configuration);
        var provider = ((IConfigurationRoot)configuration).Providers.Last();
        TaskCompletionSource blocked = new(TaskCreationOptions.RunContinuationsAsynchronously), reloaded = new();
        provider.GetReloadToken().RegisterChangeCallback(
            _ =>
            {
                blocked.SetResult();
                reloaded.Task.Wait(Poll.Limit);
            },
            null);
        await node.Client.PutAsync(_prefix + "k", "1");
        await blocked.Task.WaitAsync(Poll.Limit);
        foreach (var value in new[] { "2", "3" }) await node.Client.PutAsync(_prefix + "k", value);

        ((IConfigurationRoot)configuration).Reload();

        var (afterReload, next) = (configuration["k"], new TaskCompletionSource<string?>());
        using var changes = ChangeToken.OnChange(provider.GetReloadToken, () => next.TrySetResult(configuration["k"]));
        reloaded.SetResult();
        await node.Client.PutAsync(_prefix + "k", "4");
        Assert.Equal(("3", "4"), (afterReload, await next.Task.WaitAsync(Poll.Limit)));
    }

    private void Add(IConfigurationBuilder builder) => builder.AddRecoverKv(source =>
        (source.Connection.Endpoints, source.Connection.Deadline, source.Prefix) =
        (node.Endpoint, Poll.Limit, _prefix));

    private IServiceCollection Services(IServiceCollection? services = null) => (services ?? new ServiceCollection())
        .AddRecoverKv(node.Endpoint, options => options.Deadline = Poll.Limit)
        .AddRecoverKvCache(options => options.KeyPrefix = _prefix);
}
