using System.Threading.Channels;
using Akka.Event;
using Microsoft.Extensions.Logging;
using RecoverKV.Actors;
using RecoverKV.Specs.Network;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace RecoverKV.Specs.Logs;

/// <summary>A node in this process that logs to an application's <see cref="ILoggerFactory"/>.</summary>
public sealed class LoggerFactorySpec : IAsyncLifetime
{
    private readonly RunningNodes _nodes = new();
    private readonly Provider _provider = new();
    private readonly ILoggerFactory _factory;

    public LoggerFactorySpec() => _factory = LoggerFactory.Create(logging => logging.AddProvider(_provider));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _nodes.DisposeAsync();
        _factory.Dispose();
    }

    [Fact]
    public async Task Events_arrive_with_category_level_id_and_fields_until_the_node_has_stopped()
    {
        var node = await StartAndPutAsync();
        await using (var client = await RunningNodes.ConnectAsync([node.Settings.Self.Port]))
            await client.CheckpointAsync("a");
        var peer = new Akka.Actor.Address("akka.tcp", "recoverkv", "127.0.0.1", 1);
        node.System.EventStream.Publish(new Akka.Remote.ThisActorSystemQuarantinedEvent(peer, peer));
        await node.Completion;
        var events = new List<Logged>();
        while (_provider.Events.Reader.TryRead(out var logged)) events.Add(logged);

        var elected = events.First(e => e.Id.Id == 2002);
        Assert.Equal(
            ("RecoverKV.SequencerActor", LogLevel.Information, "SequencerElected", (object)"a"),
            (elected.Category, elected.Level, elected.Id.Name, elected.Fields["node"]));
        Assert.Contains("is the sequencer of", elected.Message, StringComparison.Ordinal);
        Assert.Contains(events, e => e is { Category: "Akka", Id.Id: 9000 });
        Assert.Equal(1L, events.Last(e => e.Id.Name == "CheckpointWritten").Fields["keys"]);
        Assert.Contains(events, e => e.Id.Name == "RestartRequired");
    }

    [Fact]
    public async Task A_node_that_its_owner_disposes_asks_for_no_restart()
    {
        await (await StartAndPutAsync()).DisposeAsync();

        var events = new List<string?>();
        while (_provider.Events.Reader.TryRead(out var logged)) events.Add(logged.Id.Name);
        Assert.Contains("SequencerElected", events);
        Assert.DoesNotContain("RestartRequired", events);
    }

    [Fact]
    public async Task A_provider_that_blocks_does_not_delay_the_node_and_learns_what_was_dropped()
    {
        using var unblocked = new ManualResetEventSlim();
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _provider.Before = () =>
        {
            blocked.TrySetResult();
            unblocked.Wait();
        };
        try
        {
            var node = await StartAndPutAsync(async log =>
            {
                // If the provider took its first event during the flood, the drops would be reported in two parts.
                log.Warning("first");
                await blocked.Task.WaitAsync(BarePeer.Limit);
                for (var i = 0; i < 3000; i++) log.Warning("flood");
            });
            await node.LeaveAsync();
            Assert.Equal(NodeExit.Left, await node.Completion);
        }
        finally
        {
            _provider.Before = static () => { };
            unblocked.Set();
        }

        var (before, dropped) = await UntilDroppedAsync();
        Assert.Equal(1001, before);
        Assert.InRange(dropped, 2000, 3000);
    }

    [Fact]
    public async Task A_provider_that_throws_does_not_stop_the_node_and_learns_what_was_dropped()
    {
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _provider.Before = () =>
        {
            failed.TrySetResult();
            throw new InvalidOperationException("broken");
        };
        var node = await StartAndPutAsync();
        await failed.Task.WaitAsync(BarePeer.Limit);
        _provider.Before = static () => { };
        node.System.Log.Warning("repaired");
        Assert.True((await UntilDroppedAsync()).Dropped > 0);
        Assert.False(node.Completion.IsCompleted);
    }

    private async Task<RecoverKvNode> StartAndPutAsync(Func<ILoggingAdapter, Task>? meanwhile = null)
    {
        var settings = new Neighbours("a").Settings("a", _nodes.Folder.Path, more: "log-level = INFO");
        var node = await _nodes.StartAsync(settings with { LoggerFactory = _factory });
        if (meanwhile is not null) await meanwhile(node.System.Log);
        await using var client = await RunningNodes.ConnectAsync([settings.Self.Port]);
        await client.PutAsync("key", "value");
        return node;
    }

    private async Task<(int Before, long Dropped)> UntilDroppedAsync()
    {
        using var limit = new CancellationTokenSource(BarePeer.Limit);
        for (var before = 0; ; before++)
        {
            if (await _provider.Events.Reader.ReadAsync(limit.Token) is { Id.Name: "EventsDropped" } report)
                return (before, (long)report.Fields["count"]!);
        }
    }

    private sealed record Logged(
        string Category, LogLevel Level, EventId Id, string Message, Dictionary<string, object?> Fields);

    private sealed class Provider : ILoggerProvider
    {
        public Channel<Logged> Events { get; } = Channel.CreateUnbounded<Logged>();

        public Action Before { get; set; } = static () => { };

        public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

        public void Dispose() { }
    }

    private sealed class Logger(Provider provider, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            provider.Before();
            var fields = ((IEnumerable<KeyValuePair<string, object?>>)state!).ToDictionary();
            provider.Events.Writer.TryWrite(new(category, logLevel, eventId, formatter(state, exception), fields));
        }
    }
}
