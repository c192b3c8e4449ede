using System.Text;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.State;

/// <summary>Numbers as values that are added to.</summary>
public sealed class CountersSpec
{
    private readonly StateKit _kit = new();

    private WriteAnswer Add(string key, string more, long? expected = null) =>
        _kit.Do(new WriteOperation(OperationKind.Increment, key, Encoding.UTF8.GetBytes(more), expected));

    [Theory]
    [InlineData("7", "5", "12")]
    [InlineData("7", "-8", "-1")]
    [InlineData("-9223372036854775807", "-1", "-9223372036854775808")]
    [InlineData("9223372036854775807", "-1", "9223372036854775806")]
    [InlineData("-9223372036854775808", "9223372036854775807", "-1")]
    [InlineData("0", "-0", "0")]
    public void The_sum_takes_the_place_of_the_number(string value, string more, string sum)
    {
        _kit.Put("n", value);
        var answer = Add("n", more);
        Assert.Equal((WriteStatus.Done, 3L), (answer.Status, answer.Revision));
        Assert.Equal(sum, _kit.Value("n"));
    }

    [Theory]
    [InlineData("", "1")]
    [InlineData("seven", "1")]
    [InlineData("7 ", "1")]
    [InlineData("7.0", "1")]
    [InlineData("9223372036854775807", "1")]
    [InlineData("-9223372036854775808", "-1")]
    [InlineData("9223372036854775808", "0")]
    public void Where_there_is_no_number_or_no_room_for_the_sum_nothing_is_done(string value, string more)
    {
        _kit.Put("n", value);
        Assert.Equal(WriteStatus.ConditionFailed, Add("n", more).Status);
        Assert.Equal(value, _kit.Value("n"));
    }

    [Fact]
    public void An_absent_one_counts_as_zero_unless_a_condition_says_otherwise()
    {
        Assert.Equal(WriteStatus.ConditionFailed, Add("n", "1", expected: 9).Status);
        Assert.Equal(WriteStatus.Done, Add("n", "-3", expected: 0).Status);
        Assert.Equal("-3", _kit.Value("n"));
    }

    [Fact]
    public void It_keeps_its_lease()
    {
        _kit.Do(new GrantLease(7, 1000));
        _kit.Do(StateKit.Then(StateKit.APut("n", "1", lease: 7)));
        Add("n", "1");
        _kit.Do(new RevokeLease(7));
        Assert.Null(_kit.Value("n"));
    }
}
