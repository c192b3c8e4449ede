namespace RecoverKV.Actors.Replica;

/// <summary>The state of a replica after one uid.</summary>
/// <param name="Uid">The uid.</param>
/// <param name="Revision">The revision.</param>
/// <param name="Digest">The digest.</param>
/// <param name="Time">When the replica had applied the uid, in Unix milliseconds.</param>
/// <param name="IsCoarse">Whether the uids since the previous mark may be much older.</param>
internal readonly record struct LogMark(long Uid, long Revision, ulong Digest, long Time, bool IsCoarse = false);

/// <summary>
/// When a replica applied its log, more precisely than its entries say. It keeps the last mark of each
/// <see cref="Precision"/>. When the list is full, every second mark of its older half is dropped. Not thread-safe.
/// </summary>
internal sealed class LogMarks
{
    /// <summary>In milliseconds.</summary>
    public const int Precision = 100;

    /// <summary>Half of this is 13 minutes of continuous writes.</summary>
    public const int Capacity = 16 * 1024;

    private static readonly Comparer<LogMark> ByUid = Comparer<LogMark>.Create((a, b) => a.Uid.CompareTo(b.Uid));

    private readonly List<LogMark> _marks = [];
    private bool _keepsLast = true;

    /// <summary>The uid of the last mark; -1 if there is none.</summary>
    public long LastUid { get; private set; } = -1;

    /// <summary>Adds a mark with a higher uid than all others.</summary>
    public void Add(LogMark mark)
    {
        if (!_keepsLast && _marks[^1].Time / Precision == mark.Time / Precision) _marks[^1] = mark;
        else _marks.Add(mark);
        (LastUid, _keepsLast) = (mark.Uid, mark.IsCoarse);
        if (_marks.Count < Capacity) return;
        for (var i = 0; i < Capacity / 4; i++) _marks[i] = _marks[2 * i + 1] with { IsCoarse = true };
        _marks.RemoveRange(Capacity / 4, Capacity / 4);
    }

    /// <summary>Returns the last mark. The next one will not replace it.</summary>
    public LogMark KeepLast()
    {
        _keepsLast = true;
        return _marks[^1];
    }

    /// <summary>The marks from one uid on, up to the first one at or above another.</summary>
    public List<LogMark> Covering(long first, long last) =>
        _marks[IndexOf(first)..Math.Min(IndexOf(last) + 1, _marks.Count)];

    private int IndexOf(long uid) =>
        _marks.BinarySearch(new LogMark(uid, 0, 0, 0), ByUid) is var index && index >= 0 ? index : ~index;
}
