using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.Logging;
using RecoverKV.Client.Extensions.Views;
using RecoverKV.Client.Health;

namespace RecoverKV.Client.Extensions;

/// <summary>
/// Reads the keys under a prefix and then watches them from the next revision. If the watch cannot continue, it keeps
/// the last settings and starts again with a read. It also keeps them if the application rejects a change.
/// </summary>
internal sealed class RecoverKvConfigurationProvider : ConfigurationProvider, IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    // A refusal lasts until an operator acts, and each attempt is an entry in the nodes' audit log.
    private static readonly TimeSpan RefusalDelay = TimeSpan.FromSeconds(10);

    // No UTF-8 text has this byte. `recoverkv apply` writes it as a null value, and before a slash within a name.
    private const byte Mark = 0xFF;

    // The settings that a check sees on its thread, while all other threads still have the last good ones.
    [ThreadStatic]
    private static (RecoverKvConfigurationProvider Owner, IConfigurationProvider Settings)? t_trial;

    private readonly CancellationTokenSource _end = new();
    private readonly TaskCompletionSource<Exception?> _firstRead = new();
    private readonly Lock _gate = new();
    private readonly LazyClient _client;
    private readonly HostLogger _logger = new("RecoverKV.Client.Configuration"), _clientLog = new(ClusterLog.Category);
    private readonly WatchProgress _progress = new();
    private readonly PartState _state;
    private readonly Key _prefix;
    private readonly TimeSpan? _optionalWait;
    private readonly Action<IConfiguration>? _validate;
    private volatile string? _rejection;
    private int _started, _isLogging;
    private volatile string? _failure = PartState.Starting;

    // The revision of the settings. A read by Load can overtake the watch.
    private long _revision;

    internal RecoverKvConfigurationProvider(RecoverKvConfigurationSource source)
    {
        _prefix = source.Prefix switch
        {
            null => throw new ArgumentException("Prefix is not set; expected a key prefix such as \"config/app/\"."),
            "" or [.., '/' or ':'] => source.Prefix,
            _ => source.Prefix + "/",
        };
        _optionalWait = source.Optional ? source.Connection.ConnectTimeout : null;
        _validate = source.Validate;
        if (source.LoggerFactory is { } loggers) LogTo(loggers);
        _client = ClusterLog.Connect("configuration", source.Connection, _clientLog);
        _state = new PartState(
            PartRegistry.Of(this), $"configuration under {Printable.Excerpt(_prefix.ToString(), 200)}", Problem,
            status => ClusterLog.StateChanged(_logger, status));
    }

    /// <summary>Whether this thread sees a change that is not published.</summary>
    internal static bool IsChecking => t_trial is not null;

    /// <summary>For each type of options, one action creates them and throws if they are invalid, and one removes
    /// them from their cache.</summary>
    internal ConcurrentQueue<(string Name, Action Create, Action Forget)> Checks { get; } = new();

    /// <summary>What the health check says of the latest change, if that has failed. It has no value.</summary>
    internal string? Rejection => _rejection;

    /// <summary>The providers of this type in a configuration.</summary>
    internal static IEnumerable<RecoverKvConfigurationProvider> In(IConfiguration? configuration) =>
        ((configuration as IConfigurationRoot)?.Providers ?? []).SelectMany(provider =>
            provider is RecoverKvConfigurationProvider own ? [own]
            : provider is ChainedConfigurationProvider chained ? In(chained.Configuration)
            : []);

    /// <summary>Logs there from now on, unless it has loggers.</summary>
    internal void LogTo(ILoggerFactory loggers)
    {
        if (Interlocked.Exchange(ref _isLogging, 1) != 0) return;
        _logger.Attach(loggers);
        _clientLog.Attach(loggers);
        _state?.Repeat();
    }

    /// <summary>Starts to follow the keys and waits for the first read. A later call reads them again.</summary>
    public override void Load()
    {
        if (Interlocked.Exchange(ref _started, 1) != 0)
        {
            ReadAgain();
            return;
        }

        var end = _end.Token;
        _ = Task.Run(() => FollowAsync(end), CancellationToken.None);
        if (_optionalWait is { } wait)
        {
            _firstRead.Task.Wait(wait, CancellationToken.None);
        }
        else if (_firstRead.Task.GetAwaiter().GetResult() is { } failure)
        {
            // The caller gets no configuration that it could dispose.
            Dispose();
            throw new NotDoneException(
                $"Cannot load the configuration under \"{_prefix}\" from RecoverKV. {failure.Message}", failure);
        }
    }

    public override bool TryGet(string key, out string? value) =>
        t_trial is var (owner, trial) && owner == this ? trial.TryGet(key, out value) : base.TryGet(key, out value);

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) =>
        t_trial is var (owner, trial) && owner == this
            ? trial.GetChildKeys(earlierKeys, parentPath)
            : base.GetChildKeys(earlierKeys, parentPath);

    public void Dispose()
    {
        _end.Cancel();
        _state.Dispose();
        _client.Dispose();
    }

    public override string ToString() => $"{nameof(RecoverKvConfigurationProvider)} for '{_prefix}'";

    private static SortedDictionary<Key, string?> ValuesOf(RangeResult snapshot) =>
        new(snapshot.Items.ToDictionary(i => i.Key, i => TextOf(i.Value.Span)));

    private static string? TextOf(ReadOnlySpan<byte> value) => value is [Mark] ? null : Encoding.UTF8.GetString(value);

    private static string SettingOf(ReadOnlySpan<byte> key)
    {
        var setting = "";
        for (int mark; (mark = key.IndexOf([Mark, (byte)'/'])) >= 0; key = key[(mark + 2)..])
            setting += $"{Encoding.UTF8.GetString(key[..mark]).Replace('/', ':')}/";
        return setting + Encoding.UTF8.GetString(key).Replace('/', ':');
    }

    private string? Problem() => Volatile.Read(ref _revision) >= _progress.Due
        ? null
        : LazyClient.ProblemOf(_client) ?? _failure ?? _progress.Explain();

    private void ReadAgain()
    {
        if (_end.IsCancellationRequested) return;
        try
        {
            var snapshot = _client.RangeAsync(new() { Range = KeyRange.Prefix(_prefix) }).GetAwaiter().GetResult();
            Publish(ValuesOf(snapshot), snapshot.Revision);
        }
        catch (RecoverKvException e)
        {
            ClusterLog.ConfigurationInterrupted(_logger, _prefix, e.Message);
        }
    }

    private async Task FollowAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            var delay = RetryDelay;
            try
            {
                await ReadAndWatchAsync(end).ConfigureAwait(false);
            }
#pragma warning disable CA1031 // Whatever failed, Load must learn of it, and reloading must go on.
            catch (Exception e)
#pragma warning restore CA1031
            {
                _progress.Report(WatchOptions.NotServed);
                _failure = Printable.Excerpt(e.Message, 2000);
                _firstRead.TrySetResult(e);
                if (e is AccessDeniedException) delay = RefusalDelay;
                if (!end.IsCancellationRequested) ClusterLog.ConfigurationInterrupted(_logger, _prefix, e.Message);
            }

            await Task.Delay(delay, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ReadAndWatchAsync(CancellationToken end)
    {
        // The nodes may now belong to another cluster, with lower revisions.
        lock (_gate) _revision = 0;
        var range = KeyRange.Prefix(_prefix);
        var client = await _client.PinAsync(end).ConfigureAwait(false);
        var snapshot = await client.RangeAsync(new() { Range = range }, cancellationToken: end).ConfigureAwait(false);
        var values = ValuesOf(snapshot);
        _failure = null;
        _progress.Report(snapshot.Revision);
        _firstRead.TrySetResult(Publish(values, snapshot.Revision));
        var options = new WatchOptions { FromRevision = snapshot.Revision + 1, Progress = true };
        var changes = client.WatchAsync(range, options with { CurrentAt = _progress.Report }, end);
        await foreach (var change in changes.ConfigureAwait(false))
        {
            if (change.Kind == WatchEventKind.Progress)
            {
                lock (_gate) _revision = Math.Max(_revision, change.Revision);
                continue;
            }

            if (change.Kind == WatchEventKind.Put) values[change.Key] = TextOf(change.Item.Value.Span);
            else values.Remove(change.Key);
            // The keys of one transaction change together.
            if (change.IsLast) Publish(values, change.Revision);
        }
    }

    private static Exception? FailureOf(Action check)
    {
        try
        {
            check();
            return null;
        }
#pragma warning disable CA1031 // The application rejects settings with any exception.
        catch (Exception e)
#pragma warning restore CA1031
        {
            return e;
        }
    }

    private (string By, Exception Cause)? Check(Dictionary<string, string?> data)
    {
        var trial = new MemoryConfigurationProvider(new() { InitialData = data });
        if (FailureOf(() => _validate?.Invoke(new ConfigurationRoot([trial]))) is { } refusal)
            return ("its validation", refusal);
        foreach (var (name, create, _) in Checks)
        {
            t_trial = (this, trial);
            var failure = FailureOf(create);
            t_trial = null;
            // Options that are invalid already have nothing to keep, and must not hold up other changes.
            if (failure is not null && FailureOf(create) is null) return (name, failure);
        }

        return null;
    }

    /// <summary>Returns why the application rejects the settings, or null.</summary>
    private Exception? Publish(SortedDictionary<Key, string?> values, long revision)
    {
        // Settings ignore case and keys do not. Of two keys for one setting, the later in byte order wins.
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, value) in values)
        {
            if (key.Length > _prefix.Length) data[SettingOf(key.Bytes.Span[_prefix.Length..])] = value;
        }

        var rejected = Check(data);
        var change = $"Revision {revision} of the configuration under {Printable.Excerpt($"{_prefix}", 200)}";
        lock (_gate)
        {
            if (revision < _revision) return null;
            _revision = revision;
            _rejection = rejected is var (by, _) ? $"{change} is rejected by {by}; the last good one stays." : null;
            if (rejected is null)
            {
                if (data.Count == Data.Count && data.All(Data.Contains)) return null;
                Data = data;
            }
        }

        if (rejected is var (_, cause))
        {
            ClusterLog.ConfigurationRejected(_logger, cause, revision, _prefix);
            return cause;
        }

        // Monitors reload one after another, and the first must not be validated against the old value of the next.
        foreach (var (_, _, forget) in Checks) FailureOf(forget);
        if (FailureOf(OnReload) is not { } failure) return null;
        _rejection = $"{change} has failed in a reload callback.";
        ClusterLog.ReloadCallbackFailed(_logger, failure, _prefix);
        return null;
    }
}
