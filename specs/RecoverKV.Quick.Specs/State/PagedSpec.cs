using RecoverKV.Actors.State;

namespace RecoverKV.Specs.State;

/// <summary>The list in which slots and buckets stand.</summary>
public sealed class PagedSpec
{
    [Fact]
    public void Each_item_has_a_place_of_its_own_that_stays_where_it_is()
    {
        var list = new Paged<long>();
        ref var first = ref list[list.Add()];
        for (var i = 1; i < 300_000; i++)
        {
            Assert.Equal((i, 0L), (list.Add(), list[i]));
            list[i] = i + 1;
        }

        first = 1;
        Assert.DoesNotContain(Enumerable.Range(0, list.Count), i => list[i] != i + 1);
    }
}
