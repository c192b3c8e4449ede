using RecoverKV.Simulation;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;

namespace RecoverKV.Specs.Simulation;

/// <summary>The injected bugs still fit the product's source. <c>specs/injected-bugs.sh</c> finds them.</summary>
public sealed class BugSourceSpec
{
    private const InjectedBugs Bug = InjectedBugs.NoEpochGate;

    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    public void Each_edit_applies_exactly_once(string lineEnd) => Assert.All(
        BugSource.Edited(Repository.Root, path => File.ReadAllText(path).ReplaceLineEndings(lineEnd)),
        file => Assert.Contains("InjectedBug.Name", file.Value, StringComparison.Ordinal));

    [Fact]
    public void Each_bug_has_an_edit() => Assert.Empty(BugSource.All.Except(BugSource.Edits.Select(each => each.Bug)));

    [Fact]
    public void Each_bug_is_common_or_has_a_script() => Assert.Empty(
        BugSource.All.Except(MutationSearch.Common).Except(ScriptOfAttribute.Scripts.Select(each => each.Key)));

    [Theory]
    [InlineData("a <= b")]
    [InlineData("a < b || a < b")]
    public void A_missing_or_repeated_text_is_reported(string source) => Assert.Equal(
        "InjectedBugs.NoEpochGate: expected \"a < b\" exactly once in Rule.cs",
        Assert.Throws<InvalidDataException>(
            () => BugSource.Apply(source, [(Bug, new ReplaceAttribute("Rule", "a < b", "true"))])).Message);

    [Fact]
    public void Edits_of_the_same_text_nest()
    {
        EditAttribute[] edits =
        [
            new BeforeAttribute("Rule", "a", "BUG ||"),
            new ReplaceAttribute("Rule", "a < b", "true"),
            new AfterAttribute("Rule", "b", "&& !BUG"),
            new ReplaceAttribute("Rule", "a", "0"),
        ];
        var on = BugSwitch.Condition(Bug);
        Assert.Equal(
            $"if ({on} || ({on} ? true : ({on} ? 0 : a) < b) && !{on})",
            BugSource.Apply("if (a < b)", edits.Select(edit => (Bug, edit))));
    }
}
