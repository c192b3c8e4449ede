using System.Globalization;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>A program under <c>lock</c> or <c>elect</c> does not outlive the lock.</summary>
public sealed class LockedProgramSpec : IAsyncLifetime
{
    // A child, an orphan in another session, and a child without the environment. Each holds the output open for longer
    // than a spec waits, so the end of the output shows that all have ended.
    private const string Family = """
        sleep 100 &
        (setsid sh -c 'echo ready; exec sleep 100' &)
        env -i sh -c 'echo ready; exec sleep 100' &
        wait
        """;

    private readonly FakeCluster _cluster = new();
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("recoverkv-lock");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _directory.Delete(recursive: true);
        await _cluster.DisposeAsync();
    }

    [LinuxTheory]
    [InlineData("lock l", "QUIT")]
    [InlineData("lock l", "USR1")]
    [InlineData("lock l", "HUP")]
    [InlineData("lock l", "ALRM")]
    [InlineData("elect e v", "USR2")]
    public async Task A_signal_stops_the_program_and_its_children_and_releases_the_lock(string command, string signal)
    {
        await using var holder = await StartFamilyAsync(command);
        await StartedProgram.SignalAsync(signal, holder.Id);
        Assert.Equal((128 + 15, ""), (await holder.ExitCodeAsync(), await holder.OutputAsync()));
        using var terminal = new TestTerminal();
        Assert.Equal(0, await TestedCli.RunAsync(["scan", "--contact", _cluster.ContactPoints[0]], terminal.Terminal));
        Assert.Empty(terminal.Output);
    }

    [LinuxTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Killing_the_holder_or_its_process_group_kills_the_program_and_its_children(bool group)
    {
        await using var holder = await StartFamilyAsync("lock l");
        await StartedProgram.SignalAsync("KILL", group ? -holder.Id : holder.Id);
        Assert.Equal((128 + 9, ""), (await holder.ExitCodeAsync(), await holder.OutputAsync()));
    }

    [LinuxFact]
    public async Task The_children_of_a_killed_program_are_stopped()
    {
        await using var holder = Start("lock l", "sleep 100 & kill -9 $$");
        Assert.Equal((128 + 9, ""), (await holder.ExitCodeAsync(), await holder.OutputAsync()));
    }

    [LinuxFact]
    public async Task A_second_signal_kills_a_program_that_does_not_stop()
    {
        await using var holder = Start("lock l", "trap 'echo asked' TERM; echo ready; while :; do sleep 1; done");
        Assert.Equal("ready", await holder.LineAsync());
        await StartedProgram.SignalAsync("USR1", holder.Id);
        Assert.Equal("asked", await holder.LineAsync());
        await StartedProgram.SignalAsync("USR1", holder.Id);
        Assert.Equal((128 + 9, ""), (await holder.ExitCodeAsync(), await holder.OutputAsync()));
    }

    [LinuxFact]
    public async Task A_program_keeps_its_input_its_exit_code_and_a_daemon_that_it_leaves()
    {
        await using var holder = Start("lock l", "sleep 100 > /dev/null 2>&1 & echo $!; read code; exit $code");
        var daemon = int.Parse(await holder.LineAsync(), CultureInfo.InvariantCulture);
        await holder.Input.WriteLineAsync("7");
        Assert.Equal((7, ""), (await holder.ExitCodeAsync(), await holder.ErrorAsync()));
        Assert.Matches(@"\) [RSD] ", await File.ReadAllTextAsync($"/proc/{daemon}/stat"));
        await StartedProgram.SignalAsync("KILL", daemon);
    }

    private async Task<StartedProgram> StartFamilyAsync(string command)
    {
        var holder = Start(command, Family);
        Assert.Equal(("ready", "ready"), (await holder.LineAsync(), await holder.LineAsync()));
        return holder;
    }

    private StartedProgram Start(string command, string script) => new(
        _directory.FullName,
        [.. command.Split(' '), "--contact", _cluster.ContactPoints[0], "--", "sh", "-c", script], "setsid");
}
