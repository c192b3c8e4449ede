using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Spaces;

public sealed class FairQueueSpec
{
    private readonly FairQueue<string> _queue = new(10_000);

    [Fact]
    public void Users_get_equal_units_however_much_they_queue()
    {
        Add("greedy", 100, units: 10);
        Add("modest", 100);

        var served = Take(default).Take(55).ToList();

        Assert.Equal(5, served.Count(user => user == "greedy"));
    }

    [Fact]
    public void A_large_response_puts_its_user_behind_the_others()
    {
        Add("scanner", 5);
        Add("other", 5);

        _queue.Charge(TimeSpan.Zero, Principal.Named("scanner"), 100, default);

        Assert.DoesNotContain("scanner", Take(default).Take(5));
    }

    [Theory]
    [InlineData(10, 0, 11, 10)]
    [InlineData(0, 10, 22, 20)]
    public void A_limit_allows_a_burst_and_then_its_rate(int space, int user, int burst, int perSecond)
    {
        Add("a", 100);
        Add("b", 100);

        Assert.Equal(burst, Take(new RateLimits(space, user)).Count());
        Assert.Equal(perSecond, Take(new RateLimits(space, user), seconds: 1).Count());
    }

    [Fact]
    public void Reads_pass_waiting_writes_which_are_refused_after_a_while()
    {
        Add("a", 3, isWrite: true);
        Add("a", 1);
        var refused = 0;

        Assert.Single(Take(default, takesWrites: false));
        _queue.Expire(FairQueue<string>.MaxWait, _ => refused++);

        Assert.Equal((3, true), (refused, _queue.IsEmpty));
    }

    [Fact]
    public void One_user_cannot_fill_the_queue() => Assert.Equal((5001, 10), (Add("greedy", 50_000), Add("other", 10)));

    private int Add(string user, int count, int units = 1, bool isWrite = false) => Enumerable.Range(0, count)
        .Count(_ => _queue.TryAdd(TimeSpan.Zero, Principal.Named(user), user, new RequestCost(units, 1, isWrite)));

    private IEnumerable<string> Take(RateLimits limits, int seconds = 0, bool takesWrites = true)
    {
        while (_queue.Take(TimeSpan.FromSeconds(seconds), limits, takesWrites) is var (user, _)) yield return user;
    }
}
