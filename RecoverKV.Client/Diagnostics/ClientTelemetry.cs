using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Diagnostics;

/// <summary>
/// The metrics and spans of one client, named by OpenTelemetry's conventions for database clients. No tag holds a key,
/// a value or an exception's message, which may quote a key. Thread-safe.
/// </summary>
/// <param name="server">The client's first contact point, which stands for the cluster.</param>
/// <param name="space">The name of the client's key space.</param>
/// <param name="later">Runs work off the client's thread.</param>
internal sealed class ClientTelemetry(ContactPoint server, string space, Action<IThreadPoolWorkItem> later)
{
    private static readonly string? s_version = typeof(ClientTelemetry).Assembly.GetName().Version?.ToString(3);
    private static readonly ActivitySource s_source = new(RecoverKvTelemetry.ActivitySourceName, s_version);
    private static readonly Meter s_meter = new(RecoverKvTelemetry.MeterName, s_version);

    private static readonly Histogram<double> s_duration = s_meter.CreateHistogram(
        "db.client.operation.duration", "s", "The duration of a call, including its retries.", tags: null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries =
                [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
        });

    private static readonly Counter<long> s_lostConnections = s_meter.CreateCounter<long>(
        "recoverkv.client.connections.lost", "{connection}", "How often a node became unreachable.");

    private static readonly Counter<long> s_sequencerChanges = s_meter.CreateCounter<long>(
        "recoverkv.client.sequencer.changes", "{change}", "How often another node became the sequencer.");

    private readonly string _address = Hosts.Bare(server.Host);
    private readonly object _port = server.Port;

    // A call that the client makes for another call, such as the transaction of a lock, is not reported.
    private static bool IsObserved => (s_duration.Enabled || s_source.HasListeners()) && !ClientCall.IsNested;

    /// <summary>Notes the start of a call. It allocates nothing.</summary>
    internal CallStart Start(string operation) => IsObserved ? new(this, operation, Stopwatch.GetTimestamp()) : default;

    /// <summary>Notes the start of a write, which is named after its operation if it has only one.</summary>
    internal CallStart Start(WriteOperation[] operations) => !IsObserved ? default : Start(operations switch
    {
        [{ Kind: OperationKind.Put, ExpectedUid: null }] => "put",
        [{ Kind: OperationKind.Put }] => "compare_and_set",
        [{ Kind: OperationKind.Delete }] => "delete",
        _ => "write",
    });

    /// <summary>Reports each enumeration as one call.</summary>
    internal IAsyncEnumerable<T> Track<T>(string operation, IAsyncEnumerable<T> pages) =>
        IsObserved ? TrackAsync(operation, pages) : pages;

    /// <summary>Reports a call when its task completes, and returns the task for the caller.</summary>
    internal Task<T> Track<T>(string operation, long started, Task<T> task)
    {
        if (StartSpan(operation, started) is not { } span)
        {
            if (s_duration.Enabled) task.OnCompleted(() => Record(operation, started, ErrorOf(task)));
            return task;
        }

        // The caller continues after the span has ended, so that a program that exits at once does not lose it.
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        task.OnCompleted(() => End(operation, started, ErrorOf(task), span, () => result.SetFromTask(task)));
        return result.Task;
    }

    internal void ConnectionLost(string node) => s_lostConnections.Add(1, Tags("recoverkv.node", node));

    internal void SequencerChanged() => s_sequencerChanges.Add(1, Tags());

    private async IAsyncEnumerable<T> TrackAsync<T>(
        string operation, IAsyncEnumerable<T> pages, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var started = Stopwatch.GetTimestamp();
        var span = StartSpan(operation, started);
        string? error = null;
        var enumerator = pages.GetAsyncEnumerator(cancellation);
        try
        {
            while (true)
            {
                try
                {
                    if (!await enumerator.MoveNextAsync().ConfigureAwait(false)) yield break;
                }
                catch (Exception e)
                {
                    error = ErrorOf(e);
                    throw;
                }

                yield return enumerator.Current;
            }
        }
        finally
        {
            await enumerator.DisposeAsync().ConfigureAwait(false);
            End(operation, started, error, span, null);
        }
    }

    private Activity? StartSpan(string operation, long started)
    {
        if (!s_source.HasListeners()) return null;
        var (context, parent) = (ExecutionContext.Capture(), Activity.Current);
        var span = s_source.StartActivity(
            operation, ActivityKind.Client, default(ActivityContext), Tags("db.operation.name", operation),
            startTime: DateTimeOffset.UtcNow - Stopwatch.GetElapsedTime(started));
        // The span must not stay the caller's current one. Activity.Current cannot be set to a parent that has ended.
        if (context is not null) ExecutionContext.Restore(context);
        else Activity.Current = parent;
        return span;
    }

    private void End(string operation, long started, string? error, Activity? span, Action? then)
    {
        try
        {
            span?.SetEndTime(span.StartTimeUtc + Stopwatch.GetElapsedTime(started));
            if (error is not null) span?.SetTag("error.type", error).SetStatus(ActivityStatusCode.Error);
            Record(operation, started, error);
        }
        finally
        {
            if (span is not null) later(new SpanEnd(span, then));
        }
    }

    private void Record(string operation, long started, string? error)
    {
        var tags = Tags("db.operation.name", operation);
        if (error is not null) tags.Add("error.type", error);
        s_duration.Record(Stopwatch.GetElapsedTime(started).TotalSeconds, tags);
    }

    private TagList Tags() => new()
    {
        { "db.system.name", "recoverkv" }, { "db.namespace", space },
        { "server.address", _address }, { "server.port", _port },
    };

    private TagList Tags(string name, string value)
    {
        var tags = Tags();
        tags.Add(name, value);
        return tags;
    }

    private static string? ErrorOf(Task task) => task.IsCanceled
        ? typeof(OperationCanceledException).FullName
        : task.Exception?.InnerException?.GetType().FullName;

    private static string? ErrorOf(Exception e) =>
        (e is OperationCanceledException ? typeof(OperationCanceledException) : e.GetType()).FullName;

    /// <summary>Ends a span. An exporter may do I/O at that moment, which must not delay the client's thread.</summary>
    private sealed class SpanEnd(Activity span, Action? then) : IThreadPoolWorkItem
    {
        public void Execute()
        {
            try
            {
                span.Stop();
            }
#pragma warning disable CA1031 // A listener that throws must not end the process or fail the call.
            catch (Exception e)
#pragma warning restore CA1031
            {
                // TaskScheduler.UnobservedTaskException reports it.
                _ = Task.FromException(e);
            }

            Activity.Current = null;
            then?.Invoke();
        }
    }
}
