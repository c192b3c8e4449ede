using RecoverKV.Client;
using RecoverKV.Client.Reverts;

namespace RecoverKV.Host.Sources;

/// <summary>Sorts records by key in bounded memory. The sorted runs are spools, whose uids hold the lines.</summary>
internal sealed class SortedRecords : IDisposable
{
    private const long ChunkBytes = 32 << 20, BytesPerRecord = 128;

    private static readonly Comparer<RevertStep> Order = Comparer<RevertStep>.Create(
        static (a, b) => a.Key.CompareTo(b.Key) is not 0 and var order ? order : a.Uid.CompareTo(b.Uid));

    private readonly List<RevertSpool> _runs = [];
    private readonly List<RevertStep> _chunk = [];
    private long _bytes;
    private RevertStep _last;
    private bool _isSorted = true;

    public void Add(Key key, ReadOnlyMemory<byte> value, long line)
    {
        var record = new RevertStep(key, RevertAction.Restore, value) { Uid = line };
        _isSorted &= _chunk.Count == 0 || Order.Compare(_chunk[^1], record) < 0;
        _chunk.Add(record);
        // A dump is sorted already, so it extends one run and needs little memory.
        if ((_bytes += key.Length + value.Length + BytesPerRecord) > (_isSorted ? ChunkBytes / 8 : ChunkBytes)) Flush();
    }

    /// <summary>All records. Those of one key come in the order of their lines.</summary>
    public IEnumerable<(Key Key, ReadOnlyMemory<byte> Value, long Line)> Read()
    {
        Flush();
        var heads = new PriorityQueue<IEnumerator<RevertStep>, RevertStep>(Order);
        foreach (var run in _runs.Select(run => run.Steps.GetEnumerator()))
            if (run.MoveNext()) heads.Enqueue(run, run.Current);
        while (heads.TryDequeue(out var run, out var record))
        {
            yield return (record.Key, record.Value, record.Uid);
            if (run.MoveNext()) heads.Enqueue(run, run.Current);
        }
    }

    public void Dispose() => _runs.ForEach(run => run.Dispose());

    private void Flush()
    {
        if (_chunk.Count == 0) return;
        if (!_isSorted) _chunk.Sort(Order);
        if (_runs.Count == 0 || Order.Compare(_last, _chunk[0]) > 0) _runs.Add(new RevertSpool(null));
        _chunk.ForEach(_runs[^1].Add);
        (_last, _bytes, _isSorted) = (_chunk[^1], 0, true);
        _chunk.Clear();
    }
}
