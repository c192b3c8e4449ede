using System.Reflection;
using RecoverKV.Simulation;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Specs.Protocol.Scripts;
using Xunit.Abstractions;
using static RecoverKV.Specs.Simulation.SimulationCommandLineSpec;

namespace RecoverKV.Specs.Simulation;

/// <summary>Needs the copy of the product that <c>specs/injected-bugs.sh</c> builds.</summary>
[Trait(Tier.Name, Tier.Full)]
public sealed class InjectedBugsSpec(ITestOutputHelper log)
{
    public static TheoryData<string> Selected { get; } =
        Environment.GetEnvironmentVariable("RECOVERKV_SPEC_BUGS") is { Length: > 0 } names
            ? [.. names.Split(' ')]
            : [.. BugSource.All.Select(bug => $"{bug}")];

    [Theory]
    [MemberData(nameof(Selected))]
    public void Each_of_its_finders_fails_with_the_bug_and_passes_without_it(string name)
    {
        Assert.True(BugSwitch.Exists, BugSwitch.Missing);
        var bug = Enum.Parse<InjectedBugs>(name);
        var isCommon = MutationSearch.Common.Contains(bug);
        Assert.True(isCommon || ScriptOfAttribute.Scripts.Contains(bug), $"{bug} has no script, and is not common");
        foreach (var script in ScriptOfAttribute.Scripts[bug])
        {
            Assert.Null(FailureOf(script));
            var failure = BugSwitch.With(bug, () => FailureOf(script));
            Assert.True(failure is ViolationException, $"{script.Name} did not find {bug}. {failure}");
            log.WriteLine(failure.Message);
        }

        if (!isCommon) return;
        var found = MutationSearch.Find(bug, Environment.ProcessorCount);
        Assert.True(found is not null, $"{MutationSearch.MaxRuns} runs did not find {bug}. A rare bug needs a script.");
        Assert.True(found.WithoutIt is null, $"seed {found.Seed} also fails without {bug}: {found.WithoutIt}");
        log.WriteLine($"Seed {found.Seed}, run {found.Runs}: {found.Property}");
    }

    [Fact]
    public void A_violation_is_exit_code_1_with_the_command_that_repeats_it()
    {
        var (code, output, error) = Run("--seeds", "1", "--bug", "AcknowledgeBeforeDurable");
        Assert.Equal((1, ""), (code, error));
        Assert.Contains(
            $"--trace 1 --build {BuildId.Value} --bug \"AcknowledgeBeforeDurable\"", output, StringComparison.Ordinal);

        (code, var trace, error) = Run("--trace", "1", "--build", BuildId.Value, "--bug", "AcknowledgeBeforeDurable");
        Assert.Equal((1, ""), (code, error));
        var property = output.Split('\n').Single(l => l.StartsWith("seed 1: ", StringComparison.Ordinal))[8..];
        Assert.Contains(property, trace, StringComparison.Ordinal);
    }

    private static Exception? FailureOf(MethodInfo script) =>
        Record.Exception(script.CreateDelegate<Action>(Activator.CreateInstance(script.DeclaringType!)));
}
