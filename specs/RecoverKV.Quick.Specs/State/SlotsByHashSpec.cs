using CsCheck;
using RecoverKV.Actors.State;

namespace RecoverKV.Specs.State;

/// <summary>Slots are found by the hashes of their keys, however many share one.</summary>
public sealed class SlotsByHashSpec
{
    // Hashes that differ in their high bits only are in one bucket for long.
    private static readonly Gen<int> Hashes =
        Gen.Select(Gen.Int[0, 20], Gen.Int[0, 3]).Select((low, high) => low | high << 28);

    [Fact]
    public void All_that_were_added_and_not_removed_are_found() =>
        Gen.Select(Hashes, Gen.Int[0, 2]).List[0, 400].Sample(
            steps =>
            {
                var slots = new SlotsByHash();
                var expected = new List<(int Hash, int Slot)>();
                for (var i = 0; i < steps.Count; i++)
                {
                    var (hash, kind) = steps[i];
                    if (kind > 0)
                    {
                        slots.Add(hash, i);
                        expected.Add((hash, i));
                    }
                    else if (expected.Count > 0)
                    {
                        var (removedHash, removed) = expected[i * 7 % expected.Count];
                        slots.Remove(removedHash, removed);
                        expected.Remove((removedHash, removed));
                    }
                }

                foreach (var hash in steps.Select(s => s.Item1).Append(-1).Distinct())
                {
                    var found = new List<int>();
                    var search = slots.Find(hash);
                    while (search.Next() is >= 0 and var slot) found.Add(slot);
                    Assert.Equal(expected.Where(e => e.Hash == hash).Select(e => e.Slot).Order(), found.Order());
                }
            },
            iter: 1_000);
}
