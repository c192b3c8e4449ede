using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.State;

/// <summary>R9: commands that are sent again.</summary>
public sealed class RetriedCommandSpec
{
    [Fact]
    public void R9_a_command_has_no_versions_that_an_answer_could_leave_out()
    {
        var state = new KeyValueState();
        state.Apply(U(1), R(1));
        var grant = WriteRequestCodec.Create(1, 2, 0, [], returnPrevious: true, command: new GrantLease(5, 1000));
        var first = state.Apply(U(2), grant);
        Assert.Equal((WriteStatus.Done, false), (first.Status, first.PreviousOmitted));
        Assert.Equal(first, state.Apply(U(3), grant));
    }
}
