using RecoverKV.Chaos.History;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos.Load;

/// <summary>One logical client: calls one operation after the other and records what it saw.</summary>
/// <param name="number">Unique among all workers of the run.</param>
/// <param name="readsOnly">So that reads are seen to go on while writes wait.</param>
internal sealed class Worker(
    int number, bool readsOnly, ILoadClient client, HistoryFile.Writer history, TimeSpan think,
    int valueBytes, int seed)
{
    private readonly Random _random = new(seed);
    private readonly Dictionary<int, (long Uid, long Value)> _seen = [];
    private long _puts;

    /// <summary>Calls until the end.</summary>
    public async Task RunAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            await OneAsync();
            await Task.Delay(think * 2 * _random.NextDouble(), end)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task OneAsync()
    {
        var dice = _random.Next(100);
        var key = AnyKey();
        if (readsOnly) return dice < 80 ? ReadAsync(key) : ReadAsync(key, OtherKey(key));
        return dice switch
        {
            < 10 => ReadAsync(key),
            < 60 => WriteAsync((key, NewValue(), OperationKind.Put, null)),
            < 80 => WriteAsync((key, NewValue(), OperationKind.Put, _seen.GetValueOrDefault(key).Uid)),
            < 85 => WriteAsync((key, 0, OperationKind.Delete, null)),
            < 95 => WriteAsync(
                (key, NewValue(), OperationKind.Put, null),
                (OtherKey(key), NewValue(), OperationKind.Put, null)),
            _ => WriteAsync(
                (key, NewValue(), OperationKind.Put, null),
                (OtherKey(key), 0, OperationKind.Check, _seen.GetValueOrDefault(OtherKey(key)).Uid)),
        };
    }

    private int AnyKey() => Words.KeyAt(MonotonicClock.Now, _random.Next(Words.KeysOfSlice));

    /// <summary>Another key of the same slice.</summary>
    private static int OtherKey(int key) => key % Words.KeysOfSlice == 0 ? key + 1 : key - 1;

    private long NewValue() => number * 100_000_000L + ++_puts;

    private async Task ReadAsync(params int[] keys)
    {
        var call = MonotonicClock.Now;
        // A read without an answer says nothing.
        if (await client.ReadAsync([.. keys.Select(Words.Key)]) is { } result)
            Record(call, result, [.. keys.Select(k => new KeyAction(ActionKind.Get, k))]);
    }

    private async Task WriteAsync(params (int Key, long Value, OperationKind Kind, long? ExpectedUid)[] parts)
    {
        var actions = parts.Select(p => new KeyAction(KindOf(p.Kind), p.Key, p.Value,
            p.ExpectedUid is { } uid ? (uid == 0 ? 0 : _seen[p.Key].Value) : null)).ToArray();
        var operations = parts.Select(p => new WriteOperation(
            p.Kind, Words.Key(p.Key),
            p.Kind == OperationKind.Put ? Words.Value(p.Value, _random.Next(20, valueBytes)) : default,
            p.ExpectedUid)).ToArray();
        var call = MonotonicClock.Now;
        // A write that was not applied is left out, so the check fails if its effect is seen.
        if (await client.WriteAsync(operations) is not { } result) return;
        Record(call, result, actions);
        if (result.Outcome != Outcome.Applied) return;
        var own = client.IsEtcd ? result.Revision : result.Uid;
        foreach (var part in parts.Where(p => p.Kind != OperationKind.Check))
            _seen[part.Key] = part.Kind == OperationKind.Put ? (own, part.Value) : default;
    }

    private void Record(long call, LoadResult result, KeyAction[] actions)
    {
        if (result.Outcome == Outcome.Unknown)
        {
            history.Add(new HistoryEntry(number, call, 0, Outcome.Unknown, 0, actions, null, IsEtcd: client.IsEtcd));
            return;
        }

        var @return = MonotonicClock.Now;
        var seen = new long[actions.Length];
        for (var i = 0; i < actions.Length; i++)
        {
            var (uid, value) = result.Versions[i] is { } old ? (old.Uid, Words.Number(old.Value.Span)) : (0, 0);
            actions[i] = actions[i] with { Observed = value };
            _seen[actions[i].Key] = (uid, value);
            seen[i] = client.IsEtcd ? 0 : uid;
        }

        history.Add(new HistoryEntry(
            number, call, @return, result.Outcome, result.Uid, actions, seen, result.Revision, client.IsEtcd));
    }

    private static ActionKind KindOf(OperationKind kind) => kind switch
    {
        OperationKind.Put => ActionKind.Put,
        OperationKind.Delete => ActionKind.Delete,
        _ => ActionKind.Check,
    };
}
