using System.Diagnostics;
using System.Runtime.Versioning;
using RecoverKV.Chaos;

namespace RecoverKV.Specs.Release;

/// <summary><c>.ci/release</c>, in a small repository whose build and checks only note that they ran.</summary>
[Trait(Tier.Name, Tier.Slow)]
[SupportedOSPlatform("linux")]
public sealed class ReleaseCheckSpec : IDisposable
{
    private const string Remedy = "apt-get install python3", Page = "docs/internals/results.md";

    // A check fails if TestResults/fail-CHECK exists. With TestResults/kill-CHECK, it kills the command, once.
    // It also runs the script TestResults/do-CHECK, once.
    private const string Full = """
        #!/bin/sh
        if [ "$1" = --list ]; then shift; [ $# -gt 0 ] || set -- $(cat checks); echo "$@"; exit; fi
        echo "$1${SEED:+@$SEED}" >> TestResults/ran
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

    private readonly TemporaryFolder _folder = new(), _outside = new();
    private string _output = "";

    public void Dispose()
    {
        _folder.Dispose();
        _outside.Dispose();
    }

    [ProgramFact("python3", Remedy)]
    public async Task It_builds_once_and_resumes_after_a_kill()
    {
        var commit = await CreateAsync();
        Write("TestResults/kill-one", "");

        Assert.Equal((137, "build gate one"), await RunAsync());
        Assert.Equal([$"gate passed {commit}", $"one **interrupted** {commit}", "two **not run**"], Rows());

        Assert.Equal((0, "one two"), await RunAsync());
        Assert.All(Rows(), row => Assert.EndsWith($" passed {commit}", row, StringComparison.Ordinal));
        Assert.Equal(commit, CommitOfPackages());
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
        Assert.Contains($"one **failed** {first}", Rows());

        Write("RecoverKV.Host/Program.cs", "fixed");
        var fix = await CommitAsync($"Fix\n\nThe cause.\n\nExplains: one.1 at {first}");

        Assert.Equal((0, "build gate one two"), await RunAsync());
        Assert.Equal([$"gate passed {fix}", $"one passed {fix}", $"two passed {fix}"], Rows());
        Assert.Equal(fix, CommitOfPackages());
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
        Assert.Equal(["gate **not run**", $"one **outdated** {first}", $"two passed {second}"], Rows());
        Assert.Equal(first, CommitOfPackages());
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
        Assert.Equal(["gate **not run**", $"one passed {commit}", "two **not run**"], Rows());
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_check_keeps_its_unexplained_failure_and_the_logs_of_its_attempts()
    {
        var commit = await CreateAsync();
        Write("TestResults/do-one", "echo the cause; exit 1");
        Assert.Equal((1, "build gate one two"), await RunAsync());
        Write("TestResults/kill-gate", "");
        Assert.Equal((137, "gate"), await RunAsync("gate", "one"));
        Write("TestResults/kill-one", "");
        Assert.Equal((137, "gate one"), await RunAsync());

        Assert.Equal((1, "one two"), await RunAsync("one", "two", "one"));

        Assert.Equal([$"| `one.1` | {commit} |  | `the cause` |"], Attempts());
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
            Assert.Equal([$"one **interrupted** {commit}", "two **not run**"], Rows()[1..]);
        }
    }

    [ProgramFact("python3", Remedy)]
    public async Task Named_checks_can_run_in_stretches()
    {
        await CreateAsync();

        Assert.Equal((1, "build two"), await RunAsync("--resume", "--start-within", "0", "two", "one"));
        Assert.Equal((0, "one"), await RunAsync("--resume", "--start-within", "0", "two", "one"));
        Assert.Equal((0, "gate"), await RunAsync());
        Assert.Empty(Attempts());
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_failure_of_safety_blocks_the_release_until_a_commit_explains_it_also_in_a_fresh_clone()
    {
        var commit = await CreateAsync("chaos-tls site");
        Write("TestResults/do-chaos-tls", "echo seed 7; echo 'VIOLATION: a | b'; echo kept > $EVIDENCE/n1.log; exit 1");
        Write("TestResults/do-site", "exit 1");
        Assert.Equal((1, "build chaos-tls site"), await RunAsync("--logs", _outside.File("logs")));
        await CommitAsync();
        await GitAsync("clean", "-dfx");

        Assert.Equal((0, "build site"), await RunAsync("site"));
        Assert.Equal((1, "chaos-tls@7"), await RunAsync("chaos-tls"));
        Assert.Equal((1, ""), await RunAsync());
        var explains = $"Explains: chaos-tls.1 at {commit}";
        Assert.Contains($"\n{explains}\n", _output, StringComparison.Ordinal);
        await CommitAsync($"Other attempts\n\nA cause.\n\nExplains: chaos-tls.2 at {commit}\nExplains: chaos-tls.1");
        await CommitAsync($"No cause\n\n{explains}");
        Assert.Equal((1, ""), await RunAsync());
        Assert.Equal([$@"| `chaos-tls.1` | {commit} | 7 | `VIOLATION: a \| b` |"], Attempts());

        await CommitAsync($"Explain a failure\n\nThe disk was full.\n\n{explains}");

        Assert.Equal((0, ""), await RunAsync());
        Assert.Empty(Attempts());
        var evidence = Assert.Single(Directory.GetDirectories(_outside.File("logs"), "chaos-tls.1-*"));
        Assert.Equal("kept\n", File.ReadAllText(Path.Combine(evidence, "n1.log")));
        Assert.Equal("seed 7\nVIOLATION: a | b\n", File.ReadAllText(Path.Combine(evidence, "chaos-tls.log")));
    }

    [ProgramFact("python3", Remedy)]
    public async Task An_explained_failure_is_repeated_with_its_seed_and_excuses_no_later_one()
    {
        var first = await CreateAsync("one");
        Write("TestResults/do-one", "echo seed 7; exit 1");
        Assert.Equal((1, "build one"), await RunAsync());
        Write("specs/Spec.cs", "fixed");
        var fix = await CommitAsync($"Fix\n\nThe cause.\n\nExplains: one.1 at {first}");
        Assert.Equal((0, "one@7"), await RunAsync());
        Assert.Empty(Attempts());

        Write("TestResults/do-one", "exit 1");
        Assert.Equal((1, "one"), await RunAsync("one"));

        Assert.Equal((1, "one"), await RunAsync("one"));
        Assert.Equal([$"| `one.1` | {fix} |  | `no output` |"], Attempts());
    }

    [ProgramFact("python3", Remedy)]
    public async Task The_page_has_the_failing_line_of_each_kind_of_harness_without_machine_paths()
    {
        (string Log, string Seed, string Line)[] failures =
        [
            (
                "  Failed RecoverKV.Specs.Memory.ASpec.It_holds [3 s]\n  Error Message:\n   Not equal\nExpected: 1\n"
                + "  Stack Trace:\n at A\nFailed!", "", "ASpec.It_holds: Not equal Expected: 1"),
            ("seed 1: a\n  ok\nseed 2: b\n  VIOLATION: too large\nseed 3: c", "2", "VIOLATION: too large"),
            ("  event\nseed 42: two sequencers\n5000 seeds, 1 failed", "42", "seed 42: two sequencers"),
            ("not ok - xfs\nTraceback:\n  File\nAssertionError: lost\nend", "", "not ok - xfs: AssertionError: lost"),
            ("seed 3\n| Outcome | **a difference was found** |\n\n```\nk\n```", "3", "a difference was found: k"),
            ("seed 1\n| Outcome | **undecided** |\n| Faults | 3 |", "1", "undecided"),
            ($"{_folder.Path}/specs/A.cs(1,2): error CS1: no [/a/b]\nend", "", "specs/A.cs(1,2): error CS1: no"),
            ("\e[31m`cp` /tmp/tmp.1/a Z:\\tmp\\b http://host/c and/or\e[0m", "", "'cp' a b URL and/or"),
            (new string('x', 500), "", new string('x', 240) + "..."),
        ];
        var commit = await CreateAsync(string.Join(' ', failures.Select((_, i) => $"c{i}")));
        foreach (var (i, failure) in failures.Index())
            Write($"TestResults/do-c{i}", $"cat <<'END'\n{failure.Log}\nEND\nexit 1");

        Assert.Equal(1, (await RunAsync()).Code);

        Assert.Equal(
            failures.Select((failure, i) => $"| `c{i}.1` | {commit} | {failure.Seed} | `{failure.Line}` |"),
            Attempts());
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_result_counts_until_an_input_of_its_check_changes()
    {
        await CreateAsync("model soak simulation-1 comparison");
        Write(".ci/full", Full + "\nhelper() { :; }\nmodel() {\n  helper\n}\n");
        var second = await CommitAsync();
        Assert.Equal((0, "build model soak simulation-1"), await RunAsync("model", "soak", "simulation-1"));
        Write("docs/tour.md", "changed");
        Write("specs/RecoverKV.Specs/OtherSpec.cs", "changed");
        await CommitAsync();
        Assert.Equal((0, ""), await RunAsync("--resume", "model", "soak", "simulation-1"));

        Write("RecoverKV.Host/Program.cs", "changed");
        var third = await CommitAsync();
        Assert.Equal((0, "build comparison soak simulation-1"), await RunAsync());
        Assert.Equal([$"model carried over {second}", $"soak passed {third}"], Rows()[..2]);

        Write("specs/RecoverKV.Specs/Soak/SoakSpec.cs", "changed");
        Write(".ci/full", Full + "\nhelper() { true; }\nmodel() {\n  helper\n}\n");
        var fourth = await CommitAsync();
        Assert.Equal((0, "model soak"), await RunAsync());

        Write(Page, File.ReadAllText(_folder.File(Page)).Replace(fourth, "0000dead", StringComparison.Ordinal));
        Assert.Equal((0, "model soak"), await RunAsync());
    }

    [ProgramFact("python3", Remedy)]
    public async Task Only_unchanged_checks_carry_over_to_a_new_version()
    {
        const string never = "simulation-1 pool-simulation chaos-tls memory vm-power-cuts upgrade";
        var old = await CreateAsync($"workflows comparison model {never}");
        Write(Page, $"""
            # Results of the release checks for 1.0.0

            | Check | Outcome | Minutes | Commit |
            |---|---|---|---|
            | `workflows` | passed | 1 | {old} |
            | `comparison` | passed | 1 | {old} |
            | `model` | passed | 9 | {old} |
            {string.Concat(never.Split(' ').Select(name => $"| `{name}` | passed | 5 | {old} |\n"))}
            | Attempt | Commit | Seed | Failing line |
            |---|---|---|---|
            | `model.1` | {old} |  | `no output` |
            """);
        Write("Directory.Build.props", "<Version>1.1.0</Version>");
        Write("specs/etcd-bench/rows.go", "changed");
        await CommitAsync();

        Assert.Equal((0, $"build comparison model {never}"), await RunAsync());

        Assert.Equal((0, ""), await RunAsync());
        Assert.Equal($"workflows carried over from 1.0.0 {old}", Rows()[0]);
        Assert.Empty(Attempts());
    }

    [ProgramFact("python3", Remedy)]
    public async Task The_page_of_all_checks_is_short()
    {
        await CreateAsync(await Commands.RunAsync(Path.Combine(Repository.Root, ".ci", "full"), "--list"));

        Assert.Equal(0, (await RunAsync()).Code);

        var words = File.ReadAllText(_folder.File(Page)).Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        Assert.InRange(words.Length, 500, 1100);
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_check_that_measures_time_waits_for_other_processes_and_then_is_refused()
    {
        await CreateAsync("model soak");
        using var busy = Process.Start("sh", ["-c", "while :; do :; done"]);
        try
        {
            Assert.Equal((2, "build model"), await RunAsync("--max-load", "0.01", "--wait", "0.1"));
        }
        finally
        {
            busy.Kill();
        }

        Assert.Matches(@"soak measures time, but other processes use \S+ CPUs, above all \d+ .*; waiting", _output);
        Assert.Equal("soak **not run**", Rows()[1]);
    }

    [ProgramFact("python3", Remedy)]
    public async Task A_second_run_is_refused()
    {
        await CreateAsync("one two");
        Write("TestResults/do-two", """
            .ci/release one 2> TestResults/refusal
            echo $? >> TestResults/ran
            """);

        Assert.Equal((0, "build one two 2"), await RunAsync());

        Assert.Contains(
            "another .ci/release", File.ReadAllText(_folder.File("TestResults/refusal")), StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task A_long_check_takes_a_seed_and_keeps_the_files_of_a_failure()
    {
        CopyScripts();
        Write("tmp/recoverkv-earlier/n1.log", "");
        Write("TestResults/difference-earlier.txt", "");
        File.SetLastWriteTimeUtc(_folder.File("TestResults/difference-earlier.txt"), DateTime.UnixEpoch);
        Write("dotnet", """
            #!/bin/sh
            echo "| Outcome | $*"
            [ "$SEED" ] || exit 0
            sleep 0.1
            mkdir "$TMPDIR/recoverkv-run"
            touch "$TMPDIR/recoverkv-run/history" "$RECOVERKV_ERROR_REPORTS/../specs.trx" TestResults/soak.csv
            echo It broke > "$RECOVERKV_ERROR_REPORTS/1.txt"
            """);
        var evidence = _folder.File("evidence");
        Task<(int Code, string Output, string Error)> FuzzAsync(string seed) => Commands.TryAsync(
            "env", $"PATH={_folder.Path}:/usr/bin:/bin", $"TMPDIR={_folder.File("tmp")}", $"EVIDENCE={evidence}",
            $"SEED={seed}", _folder.File(".ci/full"), "fuzzing");

        Assert.EndsWith("--seed 1\nok - fuzzing\n", (await FuzzAsync("")).Output, StringComparison.Ordinal);
        Assert.False(Directory.Exists(evidence));
        var (code, output, _) = await FuzzAsync("7");

        Assert.Equal(1, code);
        Assert.Matches("^seed 7\n.* --seed 7\nIt broke\nnot ok - fuzzing: errors were reported: It broke\n$", output);
        Assert.Equal(
            ["1.txt", "history", "soak.csv", "specs.trx"],
            Directory.GetFiles(evidence, "*", SearchOption.AllDirectories).Select(Path.GetFileName).Order());
    }

    [LinuxFact]
    public async Task Every_listed_check_exists_and_an_unknown_one_is_refused()
    {
        var full = Path.Combine(Repository.Root, ".ci", "full");
        var checks = (await Commands.RunAsync(full, "--list")).Split('\n', StringSplitOptions.RemoveEmptyEntries);

        Assert.Contains("gate", checks);
        var script = File.ReadAllText(full);
        Assert.All(checks, check => Assert.Contains($"\n{check}() {{", script, StringComparison.Ordinal));
        Assert.Equal("flood-plain\nflood-tls\nflood-requests\n", await Commands.RunAsync(full, "--list", "flood"));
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

    private async Task<string> CreateAsync(string checks = "gate one two")
    {
        CopyScripts();
        Write("checks", checks);
        Write(".ci/full", Full);
        Write("packaging/build.sh", Build);
        Write(".gitignore", "TestResults/\nartifacts/\n");
        Write("Directory.Build.props", "<Version>1.0.0</Version>");
        Write("docs/internals/testing.md", "");
        await GitAsync("init");
        return await CommitAsync();
    }

    private void CopyScripts()
    {
        foreach (var file in Directory.GetFiles(Path.Combine(Repository.Root, ".ci"), "*", SearchOption.AllDirectories))
            Write(Path.GetRelativePath(Repository.Root, file), File.ReadAllText(file));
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

    private async Task<string> CommitAsync(string message = "Change")
    {
        await GitAsync("add", "--all");
        await GitAsync("commit", "--no-gpg-sign", "--allow-empty", "--message", message);
        return (await GitAsync("rev-parse", "HEAD"))[..8];
    }

    // Other specs keep the machine busy, and a real release may hold the lock in the usual temporary directory.
    private async Task<(int Code, string Ran)> RunAsync(params string[] arguments)
    {
        Write("TestResults/ran", "");
        (var code, _output, _) = await Commands.TryAsync(
        [
            "env", "--default-signal", $"TMPDIR={_outside.Path}", "python3", _folder.File(".ci/release"),
            "--max-load", "inf", .. arguments,
        ]);
        return (code, string.Join(' ', File.ReadLines(_folder.File("TestResults/ran"))));
    }

    private string CommitOfPackages() =>
        File.ReadAllText(_folder.File("TestResults/release/program/bin/recoverkv"))[..8];

    // The check, its outcome and its commit.
    private string[] Rows() =>
    [
        .. Table(0).Select(line => line.Split('|', StringSplitOptions.TrimEntries))
            .Select(cells => $"{cells[1].Trim('`')} {cells[2]} {cells[4]}".TrimEnd()),
    ];

    private string[] Attempts() => [.. Table(1)];

    private IEnumerable<string> Table(int section) => File.ReadAllText(_folder.File(Page)).Split("\n## ")
        .Skip(section).Take(1).SelectMany(text => text.Split('\n'))
        .Where(line => line.StartsWith("| `", StringComparison.Ordinal));
}
