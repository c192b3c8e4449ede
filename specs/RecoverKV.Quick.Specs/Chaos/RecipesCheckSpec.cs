using System.Text;
using RecoverKV.Chaos.Recipes;
using RecoverKV.Client;

namespace RecoverKV.Specs.Chaos;

public sealed class RecipesCheckSpec
{
    private static readonly WatchEvent[] s_history =
        [Put(2, "a", "1"), Put(2, "b", "1"), Put(5, "a", "") with { Kind = WatchEventKind.Delete }];

    [Theory]
    [InlineData("7:ann 7:ann 10:bob 12:ann", 0)]
    [InlineData("7:ann 10:bob 7:ann 10:bob", 1)]
    [InlineData("7:ann 7:bob", 1)]
    public void A_write_with_an_old_or_a_shared_token_is_found(string writes, int violations)
    {
        var history = writes.Split(' ').Select(write => write.Split(':')).SelectMany((write, revision) =>
            new[] { Put(revision, RecipesProcess.Token, write[0]), Put(revision, RecipesProcess.Leader, write[1]) });
        Assert.Equal(violations, RecipesCheck.Leaders(history).Count());
    }

    [Fact]
    public void Views_may_skip_revisions_and_lag_behind_each_other() =>
        Assert.Empty(RecipesCheck.Views(s_history, [new(1, 1, ""), new(1, 5, "b=1"), new(2, 4, "a=1 b=1")]));

    [Theory]
    [InlineData(2, "")]
    [InlineData(2, "a=1")]
    [InlineData(2, "a=1 b=2")]
    [InlineData(4, "b=1")]
    [InlineData(5, "a=1 b=1")]
    public void A_view_that_differs_from_its_revision_is_found(long revision, string contents) =>
        Assert.Single(RecipesCheck.Views(s_history, [new(1, revision, contents)]));

    [Fact]
    public void A_view_that_goes_back_is_found() =>
        Assert.Single(RecipesCheck.Views(s_history, [new(1, 5, "b=1"), new(1, 2, "a=1 b=1")]));

    private static WatchEvent Put(long revision, string key, string value) =>
        new(WatchEventKind.Put, new(key, Encoding.UTF8.GetBytes(value), 1, revision, 1, 0, 1), null, revision, true);
}
