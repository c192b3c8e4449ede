using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server.Testing;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>Live views of real nodes.</summary>
public sealed class LiveViewSpec(OneNode node) : IClassFixture<OneNode>, IDisposable
{
    private readonly RecordedLog _log = new();
    private readonly CancellationTokenSource _limit = new(TestCluster.Timeout);

    private RecoverKvClient Client => node.Client;

    private CancellationToken Limit => _limit.Token;

    public void Dispose() => _limit.Dispose();

    [Fact]
    public async Task A_transaction_appears_at_once_and_only_its_values_are_parsed()
    {
        await Client.PutAsync("whole/a", "1");
        await Client.PutAsync("whole/kept", "1");
        var whileParsing = new List<string>();
        LiveView<int>? loaded = null;
        await using var view = new LiveView<int>(Client, "whole/", item =>
        {
            if (loaded is not null) whileParsing.Add(Text(loaded.Snapshot!));
            return Parse(item);
        });
        var first = await view.WaitAsync(Limit);
        loaded = view;

        var written = await Client.Transaction()
            .Then(Operation.Delete("whole/a"), Operation.Put("whole/b", "2"), Operation.Put("whole/c", "3"))
            .CommitAsync();

        Assert.Equal("b=2 c=3 kept=1", Text(await view.WaitAsync(written.Revision, Limit)));
        Assert.Equal(["a=1 kept=1", "a=1 kept=1"], whileParsing);
        Assert.Equal("a=1 kept=1", Text(first));
    }

    [Fact]
    public async Task A_slow_reader_skips_to_the_latest_change_and_a_write_elsewhere_ends_only_its_wait()
    {
        await using var view = new LiveView<int>(Client, "readers/", Parse);
        await using var slow = view.WatchAsync(Limit).GetAsyncEnumerator();
        Assert.True(await slow.MoveNextAsync());
        await Assert.ThrowsAsync<FormatException>(async () =>
        {
            await foreach (var _ in view.WatchAsync(Limit)) throw new FormatException();
        });
        await PutAsync(view, "readers/k", "1");
        await PutAsync(view, "readers/k", "2");
        Assert.True(await slow.MoveNextAsync());
        Assert.Equal("k=2", Text(slow.Current));

        Assert.True((await PutAsync(view, "elsewhere", "1")).Revision > slow.Current.Revision);
        await view.WaitAsync((await Client.DeleteAsync("readers/absent")).Revision, Limit);

        var waiting = view.WaitAsync(long.MaxValue, Limit);
        await view.DisposeAsync();
        Assert.False(await slow.MoveNextAsync());
        Assert.False(view.IsCurrent);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
    }

    [Fact]
    public async Task Bad_values_and_keys_are_listed_apart_and_no_value_is_logged()
    {
        byte[] binary = [.. "bad/"u8, 0xFF];
        await Client.PutAsync(binary, "1");
        await Client.PutAsync("bad/\uFFFD", "2");
        await Client.PutAsync("bad/k\n", "3");
        await using var view = new LiveView<int>(Client, "bad/", Parse, _log);
        await view.WaitAsync(Limit);

        var spoiled = await PutAsync(view, "bad/k\n", "secret");
        Assert.Equal("\uFFFD=2", Text(spoiled));
        Assert.Equal<Key>(["bad/k\n", binary], spoiled.Errors.Keys);
        Assert.Contains("secret", spoiled.Errors["bad/k\n"].Message);
        Assert.True(_log.Has("Warning ViewKeysSkipped", @"bad/k\n: FormatException"));
        Assert.False(_log.Has("", "secret"));

        await Client.DeleteAsync(binary);
        var mended = await PutAsync(view, "bad/k\n", "4");
        Assert.Equal("k\n=4 \uFFFD=2", Text(mended));
        Assert.Empty(mended.Errors);
    }

    [Fact]
    public async Task A_compaction_during_the_load_causes_another_load()
    {
        await Client.PutAsync("compact/gone", "1");
        TaskCompletionSource loading = new(TaskCreationOptions.RunContinuationsAsynchronously), compacted = new();
        await using var view = new LiveView<int>(Client, "compact/", Blocking(loading, compacted.Task), _log);
        await loading.Task.WaitAsync(Limit);
        await Client.DeleteAsync("compact/gone");
        var revision = (await Client.PutAsync("compact/new", "2")).Revision;
        await Client.CompactAsync(revision);
        Assert.Null(view.Snapshot);
        compacted.SetResult();

        Assert.Equal("new=2", Text(await view.WaitAsync(revision, Limit)));
        Assert.True(_log.Has("Warning ViewInterrupted", "compacted"));
    }

    [Fact]
    public async Task A_failed_read_is_repeated_and_a_refusal_is_logged_as_one_error()
    {
        var client = DispatchProxy.Create<IRecoverKvClient, FailingClient>();
        var (failing, refusal) = ((FailingClient)client, new PermissionDeniedException("no permission"));
        failing.Inner = Client;
        failing.Failures = new([new CompactedException("compacted"), refusal, refusal]);
        var time = new SkippedPauses();
        await using var view = new LiveView<int>(client, "refused/", Parse, _log, time);

        Assert.Equal("k=1", Text(await PutAsync(view, "refused/k", "1")));
        Assert.Equal([0.5, 5, 5], time.Seconds);
        Assert.Equal(1, _log.Count("Error ViewInterrupted", "no permission"));
    }

    [Fact]
    public async Task A_view_starts_without_its_cluster_and_follows_an_outage_and_a_replacement()
    {
        await using var cluster = TestCluster.Of(["n1"], "");
        var only = cluster.Nodes[0];
        using var host = await StartAsync(services => services
            .AddRecoverKv(only.Endpoint, o => o.Deadline = TestCluster.Timeout).AddRecoverKvView<int>("v/"));
        var client = host.Services.GetRequiredService<IRecoverKvClient>();
        var view = host.Services.GetRequiredService<LiveView<int>>();
        Assert.True(view is { Snapshot: null, IsCurrent: false });
        await cluster.StartAsync(only);
        await client.PutAsync("v/old", "0");
        await view.WaitAsync((await client.PutAsync("v/old", "1")).Revision, Limit);

        await only.CrashAsync();
        await _log.ExpectAsync("Warning ViewStale", only.Endpoint);
        Assert.False(view.IsCurrent);
        Assert.Equal("old=1", Text(await view.WaitAsync(Limit)));
        await cluster.StartAsync(only);
        await _log.ExpectAsync("Information ViewCurrent");

        var waiting = view.WaitAsync(100, Limit);
        await only.CrashAsync();
        Directory.Delete(only.Data, recursive: true);
        await cluster.StartAsync(only);
        await Assert.ThrowsAsync<RevisionUnknownException>(() => waiting);
        // The old snapshot has a higher revision than this write.
        Assert.Equal("new=2", Text(await view.WaitAsync((await client.PutAsync("v/new", "2")).Revision, Limit)));
    }

    [Fact]
    public async Task A_view_follows_a_replacement_during_its_load()
    {
        await using var cluster = TestCluster.Of(["n1"], "");
        var only = cluster.Nodes[0];
        await cluster.StartAsync(only);
        using var host = await StartAsync(s => s.AddRecoverKv(only.Endpoint, o => o.Deadline = TestCluster.Timeout));
        var client = host.Services.GetRequiredService<IRecoverKvClient>();
        await client.PutAsync("old", "1");
        using ManualResetEventSlim parsing = new(), replaced = new();
        await using var view = new LiveView<int>(client, "", item =>
        {
            parsing.Set();
            replaced.Wait(Limit);
            return Parse(item);
        });
        await Poll.UntilAsync(() => parsing.IsSet);

        await only.CrashAsync();
        Directory.Delete(only.Data, recursive: true);
        await cluster.StartAsync(only);
        await Poll.UntilAsync(async () => await Record.ExceptionAsync(() => client.GetAsync("old")) is null);
        var written = await client.PutAsync("new", "2");
        replaced.Set();

        Assert.Equal("new=2", Text(await view.WaitAsync(written.Revision, Limit)));
    }

    [Fact]
    public async Task A_view_names_a_deleted_space_follows_its_undo_and_ends_with_its_client()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        await cluster.Client.CreateSpaceAsync("shop", new() { QuotaBytes = 16 * 1024 * 1024 });
        await using var services = new ServiceCollection()
            .AddRecoverKv(cluster.Nodes[0].Server.Endpoint, o => (o.Space, o.Deadline) = ("shop", TestCluster.Timeout))
            .BuildServiceProvider();
        var client = services.GetRequiredService<IRecoverKvClient>();
        await using var view = new LiveView<int>(client, "", Parse, _log);
        await view.WaitAsync((await client.PutAsync("a", "1")).Revision, Limit);

        await cluster.Client.DeleteSpaceAsync("shop", "shop");
        await _log.ExpectAsync("Warning ViewStale", "there is no key space");
        Assert.False(view.IsCurrent);
        await cluster.Client.UndoSpaceAsync("shop");
        await Poll.UntilAsync(() => view.IsCurrent);
        Assert.Equal("a=1 b=2", Text(await view.WaitAsync((await client.PutAsync("b", "2")).Revision, Limit)));

        await services.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => view.WaitAsync(long.MaxValue, Limit));
    }

    [Fact]
    public async Task Views_of_one_type_need_service_keys_and_load_when_the_host_starts()
    {
        await Client.PutJsonAsync("one/k", "x");
        await Client.PutAsync("two/k", "null");
        using var host = await StartAsync(services =>
        {
            services.AddKeyedRecoverKv("kv", node.Endpoint).AddRecoverKvView<string>("one/", "kv");
            var failure = Assert.Throws<InvalidOperationException>(() => services.AddRecoverKvView<string>("two/"));
            Assert.Contains("serviceKey", failure.Message);
            services.AddRecoverKvView<string>("two/", "kv", serviceKey: 2);
            services.AddRecoverKvView<int[]>("two/", "kv");
        });

        await Poll.UntilAsync(() => _log.Count("Information ViewLoaded") == 3);
        Assert.Equal("k=x", Text(host.Services.GetRequiredService<LiveView<string>>().Snapshot!));
        Assert.Equal("k=null", Text(host.Services.GetRequiredKeyedService<LiveView<string>>(2).Snapshot!));
        Assert.Single(host.Services.GetRequiredService<LiveView<int[]>>().Snapshot!.Errors);
    }

    private static int Parse(KeyValue item) => int.Parse(item.Text, CultureInfo.InvariantCulture);

    private static Func<KeyValue, int> Blocking(TaskCompletionSource entered, Task release) => item =>
    {
        entered.TrySetResult();
        release.Wait(TestCluster.Timeout);
        return Parse(item);
    };

    private static string Text<T>(ViewSnapshot<T> snapshot) =>
        string.Join(' ', snapshot.Items.Select(item => $"{item.Key}={item.Value}"));

    private async Task<ViewSnapshot<int>> PutAsync(LiveView<int> view, Key key, string value) =>
        await view.WaitAsync((await Client.PutAsync(key, value)).Revision, Limit);

    private Task<IHost> StartAsync(Action<IServiceCollection> register) => new HostBuilder()
        .ConfigureServices(services => register(services.AddSingleton<ILoggerFactory>(_log))).StartAsync();

    /// <summary>Fails its first calls.</summary>
    public class FailingClient : DispatchProxy
    {
        internal IRecoverKvClient? Inner { get; set; }

        internal Queue<Exception> Failures { get; set; } = [];

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            Failures.TryDequeue(out var failure) ? throw failure : targetMethod!.Invoke(Inner, args);
    }

    private sealed class SkippedPauses : TimeProvider
    {
        public List<double> Seconds { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (period == Timeout.InfiniteTimeSpan) Seconds.Add(dueTime.TotalSeconds);
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
