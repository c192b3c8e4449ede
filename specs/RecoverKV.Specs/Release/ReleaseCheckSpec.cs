using System.Runtime.Versioning;
using RecoverKV.Chaos;

namespace RecoverKV.Specs.Release;

/// <summary><c>.ci/release</c>, in a small repository whose build and checks only note that they ran.</summary>
[Trait(Tier.Name, Tier.Slow)]
[SupportedOSPlatform("linux")]
public sealed class ReleaseCheckSpec : IDisposable
{
    private const string Remedy = "apt-get install python3";

    // A check fails if TestResults/fail-CHECK exists. With TestResults/kill-CHECK, it kills the command, once.
    // It also runs the script TestResults/do-CHECK, once.
    private const string Full = """
        #!/bin/sh
        if [ "$1" = --list ]; then shift; [ $# -gt 0 ] || set -- gate one two; echo "$@"; exit; fi
        echo "$1" >> TestResults/ran
        [ -f "$PACKAGES/SHA256SUMS" ] && [ -f "$RECOVERKV_SPEC_NATIVE" ] || exit 1
        if [ -e "TestResults/kill-$1" ]; then rm "TestResults/kill-$1"; kill -9 $PPID; fi
        if [ -e "TestResults/do-$1" ]; then mv "TestResults/do-$1" TestResults/script; . TestResults/script; fi
        [ ! -e "TestResults/fail-$1" ]
        """;

    private const string Build = """
        #!/bin/sh -e
        echo build >> TestResults/ran
        mkdir -p "$1" TestResults/package/bin
        git rev-parse HEAD > TestResults/package/bin/recoverkv
        tar -C TestResults -czf "$1/recoverkv.tar.gz" package
        sha256sum "$1/recoverkv.tar.gz" > "$1/SHA256SUMS"
        """;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [ProgramFact("python3", Remedy)]
    public async Task It_builds_once_and_resumes_after_a_kill()
    {
        var commit = await CreateAsync();
        Write("TestResults/kill-one", "");

        Assert.Equal((137, "build gate one"), await RunAsync());
        Assert.Equal(
            [$"gate passed {commit} {commit}", $"one **interrupted** {commit} {commit}", "two **not run**"], Rows());

        Assert.Equal((0, "one two"), await RunAsync());
        Assert.All(Rows(), row => Assert.EndsWith($" passed {commit} {commit}", row, StringComparison.Ordinal));
        await CommitAsync();
        Assert.Equal((0, ""), await RunAsync());
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_failure_stays_until_a_fix_which_also_repeats_the_build_and_the_gate()
    {
        var first = await CreateAsync();
        Write("TestResults/fail-one", "");
        Assert.Equal((1, "build gate one two"), await RunAsync());
        File.Delete(_folder.File("TestResults/fail-one"));
        Assert.Equal((1, ""), await RunAsync());
        Assert.Contains($"one **failed** {first} {first}", Rows());

        Write("RecoverKV.Host/Program.cs", "fixed");
        var fix = await CommitAsync();

        Assert.Equal((0, "build gate one"), await RunAsync());
        Assert.Equal([$"gate passed {fix} {fix}", $"one passed {fix} {fix}", $"two passed {first} {first}"], Rows());
        Assert.Equal((0, "two"), await RunAsync("two"));
    }

    [ProgramFact("python3", Remedy)]
    public async Task An_interrupted_repeat_resumes_with_all_its_checks()
    {
        await CreateAsync();
        Assert.Equal((0, "build gate one two"), await RunAsync());
        Write("TestResults/kill-one", "");

        Assert.Equal((137, "one"), await RunAsync("one", "two"));
        Assert.Equal((0, "one two"), await RunAsync());
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_change_outside_the_product_keeps_the_packages()
    {
        var first = await CreateAsync();
        Assert.Equal((0, "build one"), await RunAsync("one"));
        Write("specs/Spec.cs", "changed");
        var second = await CommitAsync();

        Assert.Equal((0, "two"), await RunAsync("two"));
        Assert.Equal(["gate **not run**", $"one passed {first} {first}", $"two passed {second} {first}"], Rows());
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_new_version_has_no_results_and_needs_a_commit()
    {
        await CreateAsync();
        Assert.Equal((0, "build gate one two"), await RunAsync());
        Write("Directory.Build.props", "<Version>1.1.0</Version>");
        Assert.Equal((2, ""), await RunAsync());
        var commit = await CommitAsync();

        Assert.Equal((0, "build one"), await RunAsync("one"));
        Assert.Equal(["gate **not run**", $"one passed {commit} {commit}", "two **not run**"], Rows());
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_check_keeps_its_earlier_attempts_and_their_logs()
    {
        var commit = await CreateAsync();
        Write("TestResults/do-one", "echo the cause; exit 1");
        Assert.Equal((1, "build gate one two"), await RunAsync());
        Write("TestResults/kill-gate", "");
        Assert.Equal((137, "gate"), await RunAsync("gate", "one"));
        Write("TestResults/kill-one", "");
        Assert.Equal((137, "gate one"), await RunAsync());

        Assert.Equal((0, "one two"), await RunAsync("one", "two", "one"));

        Assert.Equal(
            [$"interrupted at {commit}", $"failed at {commit}, interrupted at {commit}", ""],
            Cells().Select(cells => cells[7]));
        Assert.Equal("the cause\n", File.ReadAllText(_folder.File("TestResults/release/one.1.log")));
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_signal_ends_the_check_which_has_neither_passed_nor_failed()
    {
        var commit = await CreateAsync();
        Assert.Equal((0, "build gate"), await RunAsync("gate"));
        foreach (var signal in new[] { "INT $PPID", "TERM $PPID", "HUP $PPID", "TERM $$" })
        {
            // This harness leaves the process group, and exits with 0 when it is stopped.
            Write("TestResults/do-one", $"""
                setsid sh -c "trap 'echo stopped >> TestResults/ran; exit 0' TERM; sleep 30 & kill -{signal}; wait"
                """);

            Assert.Equal((130, "one stopped"), await RunAsync());
            Assert.Equal([$"one **interrupted** {commit} {commit}", "two **not run**"], Rows()[1..]);
        }
    }

    [ProgramFact("python3", Remedy)]
    public async Task Named_checks_can_run_in_stretches()
    {
        await CreateAsync();

        Assert.Equal((1, "build two"), await RunAsync("--resume", "--start-within", "0", "two", "one"));
        Assert.Equal((0, "one"), await RunAsync("--resume", "--start-within", "0", "two", "one"));
        Assert.Equal((0, "gate"), await RunAsync());
        Assert.All(Cells(), cells => Assert.Equal("", cells[7]));
    }

    [LinuxFact]
    public async Task Every_listed_check_exists_and_an_unknown_one_is_refused()
    {
        var full = Path.Combine(Repository.Root, ".ci", "full");
        var checks = (await Commands.RunAsync(full, "--list")).Split('\n', StringSplitOptions.RemoveEmptyEntries);

        Assert.Contains("gate", checks);
        var script = File.ReadAllText(full);
        Assert.All(checks, check => Assert.Contains($"\n{check}() {{", script, StringComparison.Ordinal));
        Assert.Equal("flood-plain\nflood-tls\n", await Commands.RunAsync(full, "--list", "flood"));
        Assert.Equal(2, (await Commands.TryAsync(full, "flo")).Code);
    }

    [LinuxFact]
    public async Task A_test_run_that_exits_with_0_passes_only_with_complete_results()
    {
        const string complete = "<ResultSummary outcome=\"Completed\">", passed = "outcome=\"Passed\"";
        var results = _folder.File("specs.trx");
        foreach (var (text, code) in new[] { (complete + passed, 0), (null, 130), (passed, 130), (complete, 1) })
        {
            Write("dotnet", "#!/bin/sh\n" + (text is null ? "" : $"echo '{text}' > '{results}'"));

            var run = await Commands.TryAsync(
                "env", $"PATH={_folder.Path}:/usr/bin:/bin", Path.Combine(Repository.Root, ".ci", "specs"), results);

            Assert.Equal(code, run.Code);
        }
    }

    [LinuxFact]
    public async Task A_build_that_exits_with_0_passes_only_if_it_has_ended()
    {
        foreach (var (script, code) in new[] { ("echo Build succeeded.", 0), ("echo Restored", 130), ("exit 1", 1) })
        {
            Write("dotnet", $"#!/bin/sh\n{script}");

            var run = await Commands.TryAsync(
                "env", $"PATH={_folder.Path}:/usr/bin:/bin", Path.Combine(Repository.Root, ".ci", "build"));

            Assert.Equal(code, run.Code);
        }
    }

    private async Task<string> CreateAsync()
    {
        Write(".ci/release", File.ReadAllText(Path.Combine(Repository.Root, ".ci", "release")));
        Write(".ci/full", Full);
        Write("packaging/build.sh", Build);
        Write(".gitignore", "TestResults/\nartifacts/\n");
        Write("Directory.Build.props", "<Version>1.0.0</Version>");
        Write("docs/internals/testing.md", "");
        await GitAsync("init");
        return await CommitAsync();
    }

    private void Write(string path, string text)
    {
        var file = _folder.File(path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text);
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    private Task<string> GitAsync(params string[] arguments) => Commands.RunAsync(
        ["git", "-C", _folder.Path, "-c", "user.name=spec", "-c", "user.email=spec@localhost", .. arguments]);

    private async Task<string> CommitAsync()
    {
        await GitAsync("add", "--all");
        await GitAsync("commit", "--no-gpg-sign", "--message", "Change");
        return (await GitAsync("rev-parse", "HEAD"))[..8];
    }

    private async Task<(int Code, string Ran)> RunAsync(params string[] checks)
    {
        Write("TestResults/ran", "");
        var (code, _, _) = await Commands.TryAsync(
            ["env", "--default-signal", "python3", _folder.File(".ci/release"), .. checks]);
        return (code, string.Join(' ', File.ReadLines(_folder.File("TestResults/ran"))));
    }

    // The check, its outcome, its commit and that of its packages.
    private string[] Rows() => [.. Cells().Select(cells => $"{cells[1]} {cells[2]} {cells[5]} {cells[6]}".TrimEnd())];

    private IEnumerable<string[]> Cells() => File.ReadLines(_folder.File("docs/internals/results.md"))
        .Where(line => line.StartsWith("| `", StringComparison.Ordinal))
        .Select(line => line.Replace("`", "", StringComparison.Ordinal).Split('|', StringSplitOptions.TrimEntries));
}
