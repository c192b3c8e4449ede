using RecoverKV.Client.Contracts;
using RecoverKV.Differential;
using RecoverKV.Differential.Etcd;
using RecoverKV.Differential.StateMachine;

namespace RecoverKV.Specs.Differential;

/// <summary>Some seconds of what `specs/RecoverKV.Differential` does for minutes, and that it finds what is
/// wrong.</summary>
public sealed class DifferentialSpec
{
    [EtcdTheory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_state_machine_answers_as_etcd_does(ulong seed)
    {
        await using var etcd = new EtcdStore(await EtcdProcess.StartAsync());
        AssertEqual(await RunAsync(etcd, new StateStore(seed, new Tally()), seed));
    }

    [Fact]
    public async Task Whatever_befalls_a_state_machine_its_answers_stay_the_same()
    {
        for (var seed = 1UL; seed <= 5; seed++)
        {
            var other = new StateStore(seed + 100, new Tally());
            AssertEqual(await RunAsync(new StateStore(seed, new Tally()), other, seed));
        }
    }

    public static TheoryData<string> Mistakes => [.. MistakenStore.Mistakes.Keys];

    [Theory]
    [MemberData(nameof(Mistakes))]
    public async Task A_mistake_is_found(string mistake)
    {
        var wrong = MistakenStore.Mistakes[mistake](new StateStore(1, new Tally()));
        Assert.NotNull(await RunAsync(new StateStore(2, new Tally()), wrong, 1));
    }

    [Fact]
    public async Task What_differs_is_shown_with_both_answers_and_what_was_before()
    {
        var wrong = MistakenStore.Mistakes["the limit is ignored"](new StateStore(1, new Tally()));
        var lines = (await RunAsync(new StateStore(2, new Tally()), wrong, 1))!.Split('\n');
        Assert.Matches(@"^request \d+: .*read .*limit", lines[0]);
        Assert.StartsWith("  etcd: ", lines[1], StringComparison.Ordinal);
        Assert.StartsWith("  RecoverKV: ", lines[2], StringComparison.Ordinal);
        Assert.Equal("before it:", lines[3]);
        Assert.Equal(10, lines.Skip(4).Count(l => !l.StartsWith("    ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("--operations", "0")]
    [InlineData("--operations", "many")]
    [InlineData("--seed", "-1")]
    [InlineData("--target", "other")]
    [InlineData("--no-such-option")]
    public async Task Bad_input_gets_one_line_and_exit_code_2(params string[] arguments)
    {
        StringWriter output = new(), error = new();
        Assert.Equal(2, await new CommandLine(output, error).RunAsync(arguments));
        Assert.Empty(output.ToString());
        Assert.Single(error.ToString().TrimEnd().Split('\n'));
    }

    // With all of what differs.
    private static void AssertEqual(string? difference) => Assert.True(difference is null, difference);

    private static Task<string?> RunAsync(IStore one, IStore other, ulong seed) =>
        new DifferentialRun(one, other, seed, new Tally()).RunAsync(2000);
}
