using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>Configuration that is read from a real node and follows its changes.</summary>
public sealed class ConfigurationProviderSpec(OneNode node) : IClassFixture<OneNode>
{
    private readonly RecordedLog _log = new();

    [Fact]
    public async Task Keys_become_settings_and_a_transaction_is_one_reload()
    {
        foreach (var key in new[] { "app/Mail/Host", "app/Mail:Port", "app/name", "app/Name", "app/", "apple/Other" })
            await node.Client.PutAsync(key, key);
        using var configuration = new ConfigurationManager();
        configuration.AddInMemoryCollection([new("Mail:Host", "from a file")]).AddRecoverKv(node.Endpoint, "app");
        Assert.Equal(
            ["Mail:Host=app/Mail/Host", "Mail:Port=app/Mail:Port", "Name=app/name"],
            configuration.AsEnumerable().Where(s => s.Value is not null).Select(s => $"{s.Key}={s.Value}").Order());
        var seen = new ConcurrentQueue<string>();
        using var subscription = ChangeToken.OnChange(
            ((IConfiguration)configuration).GetReloadToken,
            () => seen.Enqueue($"{configuration["Mail:Host"]} {configuration["Mail:Port"]} {configuration["Name"]}"));

        await node.Client.Transaction()
            .Then(Operation.Delete("app/Mail/Host"), Operation.Put("app/Mail:Port", "25")).CommitAsync();
        await node.Client.PutAsync("app/Mail:Port", "25");
        await node.Client.DeleteAsync("app/name");

        await Poll.UntilAsync(() => seen.Count >= 2);
        Assert.Equal(["from a file 25 app/name", "from a file 25 app/Name"], seen);
    }

    [Fact]
    public async Task A_callback_that_throws_does_not_end_the_reloads()
    {
        using var configuration = Load(node.Endpoint, "throws/", optional: false, TestCluster.Timeout);
        using var subscription = ChangeToken.OnChange(
            ((IConfiguration)configuration).GetReloadToken, () => throw new FormatException());

        await node.Client.PutAsync("throws/k", "bad");
        await _log.ExpectAsync("Error ReloadCallbackFailed", "throws/");
        await node.Client.PutAsync("throws/k", "good");

        await Poll.UntilAsync(() => configuration["k"] == "good");
    }

    [Fact]
    public async Task A_watch_that_falls_behind_the_compaction_starts_again_with_a_read()
    {
        await node.Client.PutAsync("slow/gone", "1");
        using var configuration = Load(node.Endpoint, "slow/", optional: false, TestCluster.Timeout);
        var compacted = new TaskCompletionSource();
        using var subscription = ChangeToken.OnChange(
            ((IConfiguration)configuration).GetReloadToken, () => compacted.Task.Wait(TestCluster.Timeout));

        // While the callback blocks, these values overflow the watch's buffer, so it must resume from the history.
        for (var i = 0; i < 10; i++) await node.Client.PutAsync("slow/large", new byte[(1 << 20) + i], false);
        await node.Client.DeleteAsync("slow/gone");
        await node.Client.CompactAsync((await node.Client.PutAsync("slow/new", "2")).Revision);
        compacted.SetResult();

        await _log.ExpectAsync("Warning ConfigurationInterrupted", "compacted");
        await Poll.UntilAsync(() => configuration["new"] == "2");
        Assert.Null(configuration["gone"]);
    }

    [Fact]
    public async Task An_optional_source_loads_once_the_cluster_is_up_and_keeps_its_settings_while_it_is_down()
    {
        await using var cluster = TestCluster.Of(["n1"], "");
        var only = cluster.Nodes[0];
        using var configuration = Load(only.Endpoint, "c/", optional: true, TimeSpan.FromSeconds(1));
        Assert.Empty(configuration.AsEnumerable());

        await cluster.StartAsync(only);
        await using var client = await RecoverKvClient.ConnectAsync(
            only.Endpoint, new() { Deadline = TestCluster.Timeout });
        await client.PutAsync("c/k", "1");
        await Poll.UntilAsync(() => configuration["k"] == "1");

        await only.CrashAsync();
        await _log.ExpectAsync("Warning ConnectionLost");
        ((IConfigurationRoot)configuration).Reload();
        Assert.Equal("1", configuration["k"]);
        await cluster.StartAsync(only);
        await client.PutAsync("c/k", "2");
        await Poll.UntilAsync(() => configuration["k"] == "2");
    }

    [Fact]
    public async Task A_cluster_that_takes_over_between_the_read_and_the_watch_is_read_again()
    {
        await using var cluster = await TestCluster.StartAsync(1, tls: false);
        var only = cluster.Nodes[0];
        await PutAsync("old");
        await only.CrashAsync();
        using var configuration = Load(only.Endpoint, "c/", optional: true, TimeSpan.FromSeconds(1));
        var replaced = new TaskCompletionSource();
        using var subscription = ChangeToken.OnChange(
            ((IConfiguration)configuration).GetReloadToken, () => replaced.Task.Wait(TestCluster.Timeout));
        await cluster.StartAsync(only);
        await Poll.UntilAsync(() => configuration["k"] == "old");

        await only.CrashAsync();
        Directory.Delete(only.Data, recursive: true);
        await cluster.StartAsync(only);
        await PutAsync("new");
        // An idle client asks for the cluster's id once a second.
        await Task.Delay(2 * Timing.IdleSweep);
        replaced.SetResult();

        await Poll.UntilAsync(() => configuration["k"] == "new");

        async Task PutAsync(string value)
        {
            await using var client = await RecoverKvClient.ConnectAsync(
                only.Endpoint, new() { Deadline = TestCluster.Timeout });
            await client.PutAsync("c/k", value);
        }
    }

    [Fact]
    public async Task A_required_source_fails_with_the_cause_while_the_cluster_is_down()
    {
        await using var cluster = TestCluster.Of(["n1"], "");
        var failure = Assert.Throws<NotDoneException>(
            () => Load(cluster.Endpoints[0], "c/", optional: false, TimeSpan.FromMilliseconds(100)));

        Assert.StartsWith("Cannot load the configuration under \"c/\" from RecoverKV.", failure.Message);
        Assert.Contains(cluster.Endpoints[0], failure.Message);
    }

    [Fact]
    public void Invalid_options_fail_also_for_an_optional_source() => Assert.Contains(
        "configuration source: Endpoints is not set",
        Assert.Throws<ArgumentException>(() => Load("", "c/", optional: true, TestCluster.Timeout)).Message);

    private ConfigurationManager Load(string endpoints, string prefix, bool optional, TimeSpan timeout)
    {
        var configuration = new ConfigurationManager();
        configuration.AddRecoverKv(source =>
        {
            (source.Prefix, source.Optional, source.LoggerFactory) = (prefix, optional, _log);
            source.Connection.Endpoints = endpoints;
            source.Connection.Deadline = source.Connection.ConnectTimeout = timeout;
        });
        return configuration;
    }
}
