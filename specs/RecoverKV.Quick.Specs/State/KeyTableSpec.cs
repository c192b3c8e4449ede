using System.Text;
using CsCheck;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;

namespace RecoverKV.Specs.State;

/// <summary>The memory of the state: what is in it, where, and how much it takes.</summary>
public sealed class KeyTableSpec
{
    private static byte[] Value(int step, int length)
    {
        var value = new byte[length];
        Array.Fill(value, (byte)step);
        return value;
    }

    // Numbers of all lengths.
    private static RecordFields Fields(long uid) => new(
        uid, uid << (int)(uid % 50), uid << (int)(uid % 55), uid << (int)(uid * 7 % 55), -uid << (int)(uid % 53));

    private static void Put(KeyTable table, Key key, ReadOnlySpan<byte> value, long uid)
    {
        var fields = Fields(uid);
        if (table.Find(key) is >= 0 and var slot) table.Replace(slot, value, fields);
        else
        {
            if (table.FindTombstone(key) is >= 0 and var tombstone) table.RemoveTombstone(tombstone);
            table.Add(key, value, fields);
        }

        Assert.Equal(fields, table.Fields(table.Find(key)));
    }

    private static void Delete(KeyTable table, History history, int slot, bool keepsTombstone)
    {
        var record = table.Record(slot);
        table.Delete(slot, history.Add(1, record.Key.Span, 0, record));
        Assert.Equal(slot, table.FindTombstone(new Key(record.Key)));
        if (!keepsTombstone) table.RemoveTombstone(slot);
    }

    // Lengths for which a segment holds many records, few, and one.
    private static readonly Gen<int> Lengths =
        Gen.Frequency((10, Gen.Int[0, 200]), (3, Gen.Int[1_000, 5_000]), (1, Gen.Int[60_000, 300_000]));

    [Fact]
    public void It_holds_what_was_written_last_and_a_key_that_stays_keeps_its_slot() =>
        Gen.Select(Gen.Int[0, 40], Gen.Select(Gen.Int[0, 40], Gen.Int[0, 3], Lengths).List[0, 300]).Sample(
            (restored, steps) =>
            {
                var history = new History();
                var table = new KeyTable(history);
                var expected = new Dictionary<Key, (byte[] Value, long Uid, int Slot)>();
                var slices = new List<(ReadOnlyMemory<byte> Slice, byte[] Value)>();
                for (var i = 0; i < restored; i++)
                {
                    Key key = $"key {i}";
                    var value = Value(i, i);
                    expected[key] = (value, 1000 + i, table.Append(key.Bytes.Span, value, Fields(1000 + i)));
                }

                table.Index();
                for (var i = 0; i < steps.Count; i++)
                {
                    Key key = $"key {steps[i].Item1}";
                    table.Prefetch([key.GetHashCode(), i, -i]);
                    if (steps[i].Item2 == 0)
                    {
                        if (expected.Remove(key, out var removed)) Delete(table, history, removed.Slot, i % 2 == 0);
                    }
                    else
                    {
                        var value = Value(i, steps[i].Item3);
                        Put(table, key, value, i + 1);
                        var slot = table.Find(key);
                        if (expected.TryGetValue(key, out var before)) Assert.Equal(before.Slot, slot);
                        expected[key] = (value, i + 1, slot);
                        slices.Add((table.Value(slot), value));
                    }
                }

                Assert.Equal(expected.Count, table.Count);
                foreach (var (key, (value, uid, slot)) in expected)
                {
                    Assert.Equal(slot, table.Find(key));
                    Assert.Equal((key, uid), (new Key(table.Key(slot)), table.Fields(slot).Uid));
                    Assert.Equal(uid << (int)(uid % 55), table.Fields(slot).Modified);
                    Assert.True(table.Value(slot).Span.SequenceEqual(value));
                }

                for (var k = 0; k <= 40; k++)
                    if (!expected.ContainsKey($"key {k}")) Assert.Equal(-1, table.Find($"key {k}"));
                Assert.Equal(
                    expected.OrderBy(e => e.Key).Select(e => e.Value.Slot), table.Within(KeyRange.All, reverse: false));
                // Readers still have these; what was overwritten, removed or moved meanwhile has not changed for them.
                foreach (var (slice, value) in slices) Assert.True(slice.Span.SequenceEqual(value));
            },
            iter: 300);

    [Fact]
    public void A_hundred_thousand_keys_are_found_while_others_come_and_go()
    {
        var history = new History();
        var table = new KeyTable(history);
        var removed = new HashSet<int>();
        for (var i = 0; i < 100_000; i++)
        {
            table.Add($"{i}", Encoding.ASCII.GetBytes($"value {i}"), new RecordFields(i + 1, 1, 1, 1));
            if (i % 3 != 0) continue;
            Delete(table, history, table.Find($"{i / 2}"), i % 2 == 0);
            removed.Add(i / 2);
        }

        Assert.Equal(100_000 - removed.Count, table.Count);
        for (var i = 0; i < 100_000; i++)
        {
            var slot = table.Find($"{i}");
            Assert.Equal(removed.Contains(i), slot < 0);
            if (slot >= 0) Assert.Equal($"value {i}", Encoding.ASCII.GetString(table.Value(slot).Span));
        }
    }

    [Fact]
    public void Removed_records_take_at_most_half_as_much_memory_as_the_others_and_a_few_segments()
    {
        const long FewSegments = 3 * 256 * 1024;
        var places = new Dictionary<int, RecordAddress>();
        var memory = new RecordMemory((slot, address) => places[slot] = address);
        var random = new Random(1);
        for (var i = 0; i < 200_000; i++)
        {
            // Most writes hit few keys: old segments are left with what nobody writes again.
            var slot = random.Next(random.Next(4) == 0 ? 20_000 : 50);
            var key = BitConverter.GetBytes(slot);
            var added = memory.Add(slot, key, Value(slot, random.Next(200)), new RecordFields(i, 1, i, i));
            if (places.Remove(slot, out var before)) memory.Remove(before);
            // Cleaning may have moved what was just added.
            places.TryAdd(slot, added);
            Assert.True(
                memory.UsedBytes <= (3 * memory.LiveBytes / 2) + FewSegments,
                $"{memory.UsedBytes} of which {memory.LiveBytes} live");
        }

        foreach (var (slot, address) in places)
        {
            Assert.Equal(slot, BitConverter.ToInt32(memory.Key(address).Span));
            Assert.Equal(-1, memory.Value(address).Span.IndexOfAnyExcept((byte)slot));
        }

        foreach (var slot in places.Keys.ToList())
        {
            places.Remove(slot, out var address);
            memory.Remove(address);
        }

        Assert.Equal(0, memory.LiveBytes);
        Assert.InRange(memory.UsedBytes, 0, FewSegments);
    }
}
