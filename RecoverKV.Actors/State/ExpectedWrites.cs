using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R5: the keys of writes that may already be committed elsewhere: on this replica's disk, acknowledged, and
/// not known to be committed. A read of such a key waits. Not thread-safe.</summary>
internal sealed class ExpectedWrites
{
    // Those that came behind the last read: where none comes, nobody has to know their keys.
    private readonly Queue<(Uid Uid, WriteRequest Request)> _unread = new();
    private readonly Dictionary<Key, Uid> _lastOf = [];

    // The last one that may change any key: which ones is known when it is applied.
    private Uid _lastOfAny;

    /// <summary>The request is expected at the uid, which is above all others so far.</summary>
    public void Add(Uid uid, WriteRequest request) => _unread.Enqueue((uid, request));

    private void AddKeys(Uid uid, WriteRequest request)
    {
        var operations = request.Operations;
        for (var i = 0; i < operations.Length; i++) _lastOf[operations[i].Key] = uid;
        if (request.Command is not { } command) return;
        foreach (var key in KeysOf(command))
        {
            if (key is { } known) _lastOf[known] = uid;
            else _lastOfAny = uid;
        }
    }

    /// <summary>The request at the uid is expected no more, nor are those below it.</summary>
    public void Remove(Uid uid, WriteRequest request)
    {
        while (_unread.TryPeek(out var first) && first.Uid <= uid) _unread.Dequeue();
        if (_lastOf.Count == 0) return;
        var operations = request.Operations;
        for (var i = 0; i < operations.Length; i++) Remove(uid, operations[i].Key);
        if (request.Command is not { } command) return;
        foreach (var key in KeysOf(command))
            if (key is { } known) Remove(uid, known);
    }

    private void Remove(Uid uid, Key key)
    {
        if (_lastOf.TryGetValue(key, out var last) && last <= uid) _lastOf.Remove(key);
    }

    /// <summary>Nothing is expected.</summary>
    public void Clear()
    {
        _unread.Clear();
        _lastOf.Clear();
        _lastOfAny = Uid.Zero;
    }

    /// <summary>The last uid that writes a key of the read; one that is applied if none is expected to.</summary>
    public Uid LastOf(Read read)
    {
        while (_unread.TryDequeue(out var next)) AddKeys(next.Uid, next.Request);
        var last = _lastOfAny;
        if (_lastOf.Count == 0) return last;
        for (var i = 0; i < read.Keys.Length; i++)
            if (_lastOf.TryGetValue(read.Keys[i], out var uid)) last = Uid.Max(last, uid);
        return last;
    }

    // Null: any.
    private static IEnumerable<Key?> KeysOf(Command command) => command switch
    {
        Transaction transaction => transaction.Then.Concat(transaction.Else).SelectMany(KeysOf),
        RevokeLease or EndLeases => [null],
        _ => [],
    };

    private static IEnumerable<Key?> KeysOf(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put put => [put.Key],
        TransactionOperation.Delete delete => [delete.Range.Single],
        TransactionOperation.Nested nested => KeysOf(nested.Transaction),
        _ => [],
    };
}
