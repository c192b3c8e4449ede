using System.Collections.Immutable;
using CsCheck;
using RecoverKV.Actors.State;
using RecoverKV.Client;

namespace RecoverKV.Specs.State;

/// <summary>R13: keys as they were, in memory that is cleaned up behind them: values of all sizes, in few segments or
/// many.</summary>
public sealed class KeySpaceSpec
{
    private static readonly ImmutableSortedDictionary<Key, byte[]> Empty = ImmutableSortedDictionary<Key, byte[]>.Empty;

    // Of values for which a segment holds many changes, few, and one.
    private static readonly Gen<int> Lengths =
        Gen.Frequency((20, Gen.Int[0, 200]), (3, Gen.Int[1_000, 5_000]), (1, Gen.Int[60_000, 300_000]));

    // Some changes of one revision: a key, and the length of its value, or of none.
    private static readonly Gen<(int Key, int? Length)[]> ARevision = Gen.Select(
        Gen.Int[0, 30], Gen.Frequency((4, Lengths.Select(l => (int?)l)), (1, Gen.Const((int?)null)))).Array[1, 4];

    private readonly KeySpace _space = new(new LeaseTable());
    private readonly List<ImmutableSortedDictionary<Key, byte[]>> _at = [Empty, Empty];
    private long _compacted = 1;

    private History History => _space.History;

    private void Change((int Key, int? Length)[] changes)
    {
        var (now, revision, changed) = (_at[^1], _at.Count, false);
        foreach (var (number, length) in changes)
        {
            Key key = $"key {number:D2}";
            if (length is { } some)
            {
                var value = new byte[some];
                Array.Fill(value, (byte)revision);
                _space.Put(key, value, revision, revision);
                now = now.SetItem(key, value);
                changed = true;
            }
            else if (now.ContainsKey(key))
            {
                _space.Delete(_space.Keys.Find(key), revision);
                now = now.Remove(key);
                changed = true;
            }
        }

        if (changed) _at.Add(now);
    }

    private void Compact(long revision)
    {
        if (revision <= _compacted || revision >= _at.Count) return;
        _compacted = revision;
        History.Compact(revision);
    }

    private void Check(KeySpace space)
    {
        for (var revision = _compacted; revision < _at.Count; revision++)
        {
            var (expected, point) = (_at[(int)revision], space.History.LastOf(revision));
            foreach (var reverse in new[] { false, true })
            {
                var found = space.Within(KeyRange.All, reverse, point).Where(k => k.Record is not null).ToArray();
                Assert.Equal(reverse ? expected.Keys.Reverse() : expected.Keys, found.Select(k => new Key(k.Key)));
                foreach (var (key, record) in found)
                    Assert.True(record!.Value.Value.Span.SequenceEqual(expected[new Key(key)]));
            }

            Assert.Equal(expected.Count, space.Count(KeyRange.All, point));
            Assert.Equal(expected.ContainsKey("key 07"), space.Find("key 07", point) is not null);
        }
    }

    // In pieces, as it goes to another replica.
    private KeySpace Restored(long pieces)
    {
        var other = new KeySpace(new LeaseTable());
        foreach (var slot in _space.Keys.Within(KeyRange.All, reverse: false))
        {
            var record = _space.Keys.Record(slot);
            other.Restore(record.Key.Span, record.Value.Span, record.Fields, KeySpace.DigestOf(record));
        }

        other.Restored();
        var rows = History.RowsAfter(0);
        other.History.Begin(rows.Count > 0 ? rows[0].First : History.Last + 1);
        foreach (var row in rows)
        {
            for (var next = row.First; next <= row.Last;)
            {
                var piece = row.Cut(next, pieces);
                Assert.True(piece.Bytes.Length <= pieces || piece.First == piece.Last);
                other.Restore(piece);
                next = piece.Last + 1;
            }
        }

        other.History.Compact(_compacted);
        return other;
    }

    [Fact]
    public void Every_revision_that_was_not_given_up_can_be_read_here_and_where_it_was_restored() =>
        Gen.Select(
            Gen.Select(ARevision, Gen.Int[0, 20], Gen.Int[0, 40]).Array[1, 150], Gen.Long[1, 100_000]).Sample(
            (steps, pieces) =>
            {
                var spec = new KeySpaceSpec();
                foreach (var (changes, sweep, back) in steps)
                {
                    spec.Change(changes);
                    if (back == 0) spec.Compact(spec._at.Count - sweep);
                    spec._space.Sweep(sweep);
                }

                spec.Check(spec._space);
                var restored = spec.Restored(pieces);
                spec.Check(restored);
                Assert.Equal(
                    (spec._space.Digest, spec.History.First, spec.History.Last),
                    (restored.Digest, restored.History.First, restored.History.Last));
                // It goes on as the other one.
                spec._space.Sweep(int.MaxValue);
                restored.Sweep(int.MaxValue);
                spec.Check(spec._space);
                spec.Check(restored);
            },
            iter: 200);

    [Fact]
    public void Of_history_as_much_is_kept_as_the_bytes_allow_and_whole_revisions() =>
        Gen.Select(ARevision.Array[1, 100], Gen.Int[0, 100]).Sample(
            (steps, percent) =>
            {
                var spec = new KeySpaceSpec();
                foreach (var changes in steps) spec.Change(changes);
                if (spec.History.Last == 0) return;
                var (all, first) = (spec.History.KeptBytes, spec.History.RevisionOf(spec.History.First));
                var revision = spec.History.RevisionWithin(all * percent / 100);
                Assert.InRange(revision, first, spec._at.Count);
                // One more would be too much.
                spec.History.Compact(revision - 1);
                Assert.True(revision == first || spec.History.KeptBytes > all * percent / 100);
                spec.History.Compact(revision);
                Assert.InRange(spec.History.KeptBytes, 0, all * percent / 100);
            },
            iter: 1000);

    [Fact]
    public void What_is_given_up_leaves_memory_in_steps_and_keys_that_are_gone_with_it()
    {
        const long segment = 256 * 1024;
        for (var i = 0; i < 5_000; i++) Change([(i % 31, i % 7 == 0 ? null : 1_000)]);
        var before = _space.HistoryBytes;
        Assert.True(before > 4_000_000, $"{before}");
        Compact(_at.Count - 1);
        for (var i = 0; i < 10; i++) _space.Sweep(100);
        Assert.InRange(_space.HistoryBytes, before / 2, before - 500_000);
        _space.Sweep(5_000);
        Assert.InRange(_space.HistoryBytes, 0, 2 * segment);
        Check(_space);
        // Nothing is left of keys that nobody can see any more.
        for (var i = 0; i < 31; i++) Change([(i, null)]);
        Change([(0, 1)]);
        Compact(_at.Count - 1);
        _space.Sweep(5_000);
        Assert.Single(_space.Within(KeyRange.All, false, 0));
    }

    [Fact]
    public void A_row_that_is_malformed_or_does_not_follow_is_refused()
    {
        Change([(1, 10), (2, 20)]);
        Change([(1, null)]);
        var row = History.RowsAfter(0).Single();
        var other = new KeySpace(new LeaseTable());
        Assert.Throws<FormatException>(() => other.Restore(row with { First = 2 }));
        Assert.Throws<FormatException>(() => other.Restore(row with { Last = 4 }));
        for (var length = 1; length < row.Bytes.Length; length++)
        {
            var cut = row with { Bytes = row.Bytes[..length] };
            Assert.Throws<FormatException>(() => new KeySpace(new LeaseTable()).Restore(cut));
        }

        Assert.NotEqual(row.Checksum, (row with { First = 2 }).Checksum);
        Assert.NotEqual(row.Checksum, (row with { Last = 4 }).Checksum);
    }
}
