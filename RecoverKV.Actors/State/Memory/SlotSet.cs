namespace RecoverKV.Actors.State;

/// <summary>A set of slots, stored as a bitmap. Not thread-safe.</summary>
internal sealed class SlotSet
{
    private ulong[] _words = [];

    // Whether the slots beyond the bitmap are in the set.
    private bool _isAll;

    public long Bytes => (long)sizeof(ulong) * _words.Length;

    public bool Contains(int slot) =>
        slot >> 6 < _words.Length ? (_words[slot >> 6] >> (slot & 63) & 1) != 0 : _isAll;

    public void Add(int slot)
    {
        GrowTo(slot);
        _words[slot >> 6] |= 1UL << (slot & 63);
    }

    public void Remove(int slot)
    {
        if (!Contains(slot)) return;
        GrowTo(slot);
        _words[slot >> 6] &= ~(1UL << (slot & 63));
    }

    /// <summary>Makes the set contain all slots, or none.</summary>
    public void Fill(bool all)
    {
        Array.Fill(_words, all ? ulong.MaxValue : 0);
        _isAll = all;
    }

    private void GrowTo(int slot)
    {
        var before = _words.Length;
        if (slot >> 6 < before) return;
        Array.Resize(ref _words, Math.Max(16, Math.Max((slot >> 6) + 1, 2 * before)));
        if (_isAll) Array.Fill(_words, ulong.MaxValue, before, _words.Length - before);
    }
}
