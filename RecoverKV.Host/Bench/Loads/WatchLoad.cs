using System.Globalization;
using System.Runtime.CompilerServices;
using RecoverKV.Client;

namespace RecoverKV.Host.Bench.Loads;

/// <summary>Puts below prefixes that are watched. It knows of each put when it began, when it was answered, and when
/// its event came.</summary>
internal sealed class WatchLoad
{
    private const int KeysOfPrefix = 16;

    private readonly RecoverKvClient _client;
    private readonly string[] _prefixes;
    private readonly Key[] _keys;
    private readonly ValueForm _values;
    private readonly int _rate;
    private readonly double _seconds;
    private readonly TimeSpan _timeout;
    private readonly long[] _begun;
    private readonly long[] _answered;
    private readonly long[] _told;
    private readonly long[] _revisions;
    private long _events;
    private long _wrong;
    private string? _aWrong;

    /// <summary>A load of so many seconds.</summary>
    /// <param name="client">Puts.</param>
    /// <param name="prefix">What all keys begin with.</param>
    /// <param name="watches">How many prefixes there are below it.</param>
    /// <param name="values">What is put.</param>
    /// <param name="rate">Puts per second.</param>
    /// <param name="seconds">How long.</param>
    /// <param name="timeout">How long to wait for the last events.</param>
    public WatchLoad(
        RecoverKvClient client, string prefix, int watches, ValueForm values, int rate, double seconds,
        TimeSpan timeout)
    {
        (_client, _values, _rate, _seconds, _timeout) = (client, values, rate, seconds, timeout);
        _prefixes = [.. Enumerable.Range(0, watches)
            .Select(i => string.Create(CultureInfo.InvariantCulture, $"{prefix}{i:D6}/"))];
        _keys = [.. _prefixes.SelectMany(
            p => Enumerable.Range(0, KeysOfPrefix),
            (p, i) => new Key(string.Create(CultureInfo.InvariantCulture, $"{p}{i:D3}")))];
        var puts = (int)(rate * seconds) + 1;
        (_begun, _answered, _told) = (new long[puts], new long[puts], new long[puts]);
        _revisions = new long[watches];
    }

    /// <summary>Watches, puts, and waits until the event of each put that was answered has come.</summary>
    public async Task<IReadOnlyList<Figures>> RunAsync(
        RecoverKvClient watcher, int callers, CancellationToken interrupt)
    {
        await using var watches = new OpenWatches(
            watcher, _prefixes.Select(p => KeyRange.Prefix(new Key(p))), Take);
        await watches.BegunAsync(interrupt);
        using var clock = new MachineClock();
        var schedule = Schedule.Open(Nanoseconds.Now, Nanoseconds.FromSeconds(_seconds), _rate);
        var figures = await new LoadLoop(clock, new Puts(this), callers).RunAsync(schedule, interrupt);
        var end = Nanoseconds.Now + Nanoseconds.FromSeconds(_timeout.TotalSeconds);
        while (Interlocked.Read(ref _events) < figures[0].Count && Nanoseconds.Now < end)
            await Task.Delay(10, interrupt);
        return figures;
    }

    /// <summary>How late events came: after the put began, and after its answer (0 if the event came first).</summary>
    public IReadOnlyList<Figures> Events()
    {
        var recorder = new Recorder(_begun[0], ["events, from the put's begin", "events, from the put's answer"], 1);
        for (var put = 0; put < _begun.Length; put++)
        {
            if (_answered[put] == 0 || _told[put] == 0) continue;
            recorder.Done(0, 0, _begun[put], _told[put]);
            recorder.Done(0, 1, _answered[put], _told[put]);
        }

        return recorder.Collect();
    }

    /// <summary>What became of the events of the puts that were answered.</summary>
    public CheckResult Check() => new(
        _answered.Count(a => a != 0), _answered.Where((a, i) => a != 0 && _told[i] != 0).Count(), _wrong, _aWrong);

    private void Take(int watch, WatchEvent told)
    {
        var put = _values.VersionOf(told.Item.Value.Span, watch) - 1;
        var fault = put < 0 || told.Kind != WatchEventKind.Put ? "the event matches no put"
            : told.Revision <= _revisions[watch] ? "the event arrived out of order"
            : Interlocked.Exchange(ref _told[put], Nanoseconds.Now) != 0 ? "the event is a duplicate"
            : null;
        _revisions[watch] = told.Revision;
        Interlocked.Increment(ref _events);
        if (fault is null) return;
        Interlocked.Increment(ref _wrong);
        _aWrong ??= string.Create(
            CultureInfo.InvariantCulture, $"{told.Item.Key} at revision {told.Revision}: {fault}");
    }

    private sealed class Puts(WatchLoad load) : Workload(load._values.Size, "puts")
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
        public override async ValueTask ExecuteAsync(Caller caller, long ticket)
        {
            var key = caller.Random.Next(load._keys.Length);
            load._values.Write(caller.Buffer, key / KeysOfPrefix, (int)ticket + 1);
            load._begun[ticket] = Nanoseconds.Now;
            await load._client.PutAsync(load._keys[key], caller.Buffer, returnPrevious: false);
            load._answered[ticket] = Nanoseconds.Now;
        }
    }
}
