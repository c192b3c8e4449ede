using System.Diagnostics;
using System.Text;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;
using static RecoverKV.MultiNode.Specs.Logins.SecuredCluster;

namespace RecoverKV.MultiNode.Specs.Logins;

/// <summary><c>user</c>, <c>role</c>, <c>auth</c> and <c>--user</c>, against real nodes.</summary>
public sealed class AccessCommandsSpec(SecuredCluster secured) : MultiNodeSpec, IClassFixture<SecuredCluster>
{
    private TestCluster _cluster = secured.Cluster;

    [Fact]
    public async Task Authentication_is_set_up_and_no_file_or_log_has_a_password()
    {
        _cluster = await StartClusterAsync(1, tls: false);
        Assert.Equal(3, (await RunAsync("auth enable")).Code);

        await ExpectAsync("User root created\n", "user add root", input: $"{PasswordOf("root")}\r\n");
        await ExpectAsync("Authentication is enabled\n", "auth enable");
        await ExpectAsync("{\"enabled\":true}\n", "auth status --json");
        await ExpectAsync(
            "User: root\nRoles: root\n\nRole root\n  readwrite  all keys\n", "user get root --detail", "root");
        await ExpectAsync("Password updated\n", "user passwd root --interactive=false", "root", "s3cret again");
        Assert.Matches("^5 recoverkv: The login as 'root' failed: [^\n]*\n$", await FailureAsync("get k", "root"));
        await ExpectAsync(
            "Authentication is disabled\n", "auth disable --user root --password-file -", input: "s3cret again");

        var node = _cluster.Nodes[0];
        await node.LeaveAsync();
        Assert.DoesNotContain(MemoryLogger.Lines(node.Log), line => line.Contains("s3cret", StringComparison.Ordinal));
        Assert.All(
            Directory.GetFiles(node.Data, "*", SearchOption.AllDirectories),
            file => Assert.Equal(-1, File.ReadAllBytes(file).AsSpan().IndexOf("s3cret"u8)));
    }

    [Fact]
    public async Task Permissions_are_granted_shown_and_revoked_in_every_form()
    {
        string[] permissions = ["read a", "write b d", "readwrite e/ --prefix", "read x --from-key", "read --all-keys"];
        await ExpectAsync("Role forms created\n", "role add forms", "root");
        foreach (var permission in permissions)
            Assert.Equal(0, (await RunAsync($"role grant-permission forms {permission}", "root")).Code);
        Assert.Equal(1, (await RunAsync("user add a:b --no-password --role typo", "root")).Code);
        await ExpectAsync("User a:b created\n", "user add --role forms a:b --no-password", "root");

        await ExpectAsync(
            """
            User: a:b
            Roles: forms

            Role forms
              read       all keys
              read       key "a"
              write      keys from "b" up to "d"
              readwrite  prefix "e/"
              read       keys from "x" on

            """,
            "user get a:b --detail", "root");
        await ExpectAsync(
            """{"role":"forms","permissions":[{"type":"read","prefix":""},{"type":"read","key":"a"},"""
            + """{"type":"write","from":"b","to":"d"},{"type":"readwrite","prefix":"e/"},"""
            + """{"type":"read","from":"x"}]}""" + "\n",
            "role get forms --json", "root");
        Assert.Contains("forms\n", (await RunAsync("role list", "root")).Output);
        Assert.Contains("{\"user\":\"a:b\"}\n", (await RunAsync("user list --json", "root")).Output);

        foreach (var permission in permissions)
            Assert.Equal(0, (await RunAsync($"role revoke-permission forms {KeysOf(permission)}", "root")).Code);
        await ExpectAsync("Role forms is revoked from user a:b\n", "user revoke-role a:b forms", "root");
        await ExpectAsync("{\"user\":\"a:b\",\"role\":\"forms\"}\n", "user grant-role a:b forms --json", "root");
        await ExpectAsync("Role forms deleted\n", "role delete forms", "root");
        await ExpectAsync("User a:b deleted\n", "user delete a:b", "root");
        Assert.Equal(1, (await RunAsync("user get a:b", "root")).Code);

        static string KeysOf(string permission) => permission.Split(' ', 2)[1];
    }

    [Fact]
    public async Task A_refusal_is_exit_code_5_and_status_needs_no_user()
    {
        await AddAsync(secured.Root, "sensor", PermissionType.Write);
        using var folder = new TemporaryFolder();

        Assert.Matches("^5 recoverkv: .*log in with --user.*\n$", await FailureAsync("get k"));
        string[] commands =
        [
            "get sensor/k", "put k v", "scan", "watch k", "lock k", "dump", "checkpoint", "member remove n3",
            $"backup {folder.File("backup")}", "bench simple --warmup 0", "check",
        ];
        foreach (var command in commands)
            Assert.Matches("^5 recoverkv: [^\n]*\n$", await FailureAsync(command, "sensor"));
        Assert.Equal(5, (await RunAsync("load - --format tsv", "sensor", "k\tv\n")).Code);
        foreach (var command in new[] { "status", "member list", "auth status" })
            Assert.Equal(0, (await RunAsync(command)).Code);

        Assert.Equal(0, (await RunAsync("put sensor/k -", "sensor", "after the password")).Code);
        Assert.Equal("after the password", (await secured.Root.GetAsync("sensor/k")).Text);
        Assert.Equal(0, (await RunAsync("shell", "sensor", "put sensor/k w\ndelete sensor/k\n")).Code);
        Assert.False((await secured.Root.GetAsync("sensor/k")).Exists);
    }

    [Fact]
    public async Task A_dry_run_names_the_affected_users_and_changes_nothing()
    {
        await AddAsync(secured.Root, "dry");
        var before = await RunAsync("user show dry --detail", "root");
        string[] lines =
        [
            "user delete dry", "user revoke-role dry dry", "role delete dry",
            "role revoke-permission dry dry/ --prefix",
        ];
        foreach (var line in lines)
        {
            Assert.EndsWith("\n  users    'dry'\n", (await RunAsync($"{line} --dry-run", "root")).Output);
            Assert.Equal(await FailureAsync(line, "dry"), await FailureAsync($"{line} --dry-run", "dry"));
        }

        Assert.Equal(before, await RunAsync("user show dry --detail", "root"));
        foreach (var line in new[] { "member remove n2", "compact 1" })
            Assert.Equal(await FailureAsync(line, "dry"), await FailureAsync($"{line} --dry-run", "dry"));
        Assert.Equal(5, (await RunAsync("txn --dry-run", "dry", "\nput other 1\n\n\n")).Code);
    }

    [Theory]
    [InlineData("user delete ann")]
    [InlineData("user revoke-role ann root")]
    public async Task Removing_the_last_administrator_with_a_password_gives_a_warning(string line)
    {
        const string Warning = "warning: without 'ann', no administrator of the key space default has a password";
        _cluster = await StartClusterAsync(1, tls: false);
        await ExpectAsync("User root created\n", "user add root --no-password");
        await using (var setup = await ConnectAsync(_cluster, null))
        {
            await AddAsync(setup, "ann");
            await AddAsync(setup, "bob");
            foreach (var user in new[] { "root", "ann", "bob" }) await setup.GrantRoleAsync(user, "root");
            Assert.DoesNotContain("warning", (await RunAsync($"{line} --dry-run")).Error);
            await setup.EnableAuthAsync();
        }

        Assert.DoesNotContain("warning", (await RunAsync($"{line} --dry-run", "ann")).Error);
        await ExpectAsync("Role root is revoked from user bob\n", "user revoke-role bob root", "ann");
        await ExpectAsync("Role ann is revoked from user ann\n", "user revoke-role ann ann", "ann");

        var dryRun = await RunAsync($"{line} --dry-run --json", "ann");
        var run = await RunAsync(line, "ann");

        Assert.Contains("\"warnings\":[\"without ", dryRun.Output);
        Assert.Contains(Warning, dryRun.Error);
        Assert.Contains(Warning, run.Error);
        Assert.Equal((0, 0, 5), (dryRun.Code, run.Code, (await RunAsync("user list", "ann")).Code));
    }

    [Fact]
    public async Task An_administrator_with_a_certificate_is_warned_only_if_it_removes_itself()
    {
        _cluster = await StartClusterAsync(1, tls: true);
        var (own, tls) = (Host.Certificates.CertificateFolder.Client, _cluster.Tls!.Client);
        await using (var setup = await ConnectAsync(_cluster, null))
        {
            await AddAsync(setup, "ann");
            foreach (var user in new[] { "root", own }) await setup.AddUserAsync(user, null);
            foreach (var user in new[] { "root", own, "ann" }) await setup.GrantRoleAsync(user, "root");
            await setup.EnableAuthAsync();
        }

        string[] delete =
        [
            "-c", _cluster.Endpoints[0], "--timeout", "90", "--cacert", tls.Authority, "--cert", tls.Certificate!,
            "--key", tls.Key!, "user", "delete",
        ];
        Assert.Equal((0, "User ann deleted\n", ""), await RunAsync([.. delete, "ann"], ""));
        Assert.Contains("needs a client certificate for 'root'", (await RunAsync([.. delete, own], "")).Error);
    }

    [Theory]
    [InlineData("user delete root")]
    [InlineData("user delete nobody")]
    [InlineData("user revoke-role root none")]
    [InlineData("role delete root")]
    [InlineData("role revoke-permission none k")]
    [InlineData("member replace n1 n1 host:1")]
    [InlineData("member update n2 nonsense")]
    [InlineData("sequencer move n9")]
    public async Task A_dry_run_is_refused_as_its_command_is(string line)
    {
        var dryRun = await RunAsync($"{line} --dry-run", "root");
        Assert.NotEqual(0, dryRun.Code);
        Assert.Equal(await RunAsync(line, "root"), dryRun);
    }

    [Theory]
    [InlineData("get k --user ann:s3cret")]
    [InlineData("--user=ann:s3cret get k")]
    [InlineData("get k --user ann --password s3cret")]
    [InlineData("--password=s3cret get k")]
    [InlineData("user add ann:s3cret")]
    [InlineData("user add ann s3cret")]
    [InlineData("user create ann s3cret")]
    [InlineData("user add ann --new-user-password=s3cret")]
    [InlineData("user passwd ann s3cret")]
    public async Task A_password_as_an_argument_is_refused_and_neither_repeated_nor_kept(string line)
    {
        var failure = await FailureAsync(line);

        Assert.Matches("^2 recoverkv: .*must not be an argument.*password-file", failure);
        Assert.DoesNotContain("s3cret", failure);
        using var folder = new TemporaryFolder();
        var history = new Host.Shell.History(folder.File("history"), Assert.Fail);
        history.Add(line);
        Assert.Empty(history.Lines);
    }

    [LinuxFact, Trait(Tier.Name, Tier.Slow)]
    public async Task The_environment_gives_the_login_and_a_started_program_does_not_inherit_the_password()
    {
        var start = TestedProgram.Start(["lock", "job", "-c", _cluster.Endpoints[0], "--", "env"]);
        (start.Environment["RECOVERKV_USER"], start.Environment["RECOVERKV_PASSWORD"]) = ("root", PasswordOf("root"));
        using var process = Process.Start(start)!;

        var environment = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.Contains("RECOVERKV_LOCK_KEY=job/", environment);
        Assert.DoesNotContain("s3cret", environment);
    }

    [Fact, Trait(Tier.Name, Tier.Slow)]
    public async Task A_lost_root_password_is_reset_through_one_data_directory_once_there_is_a_quorum()
    {
        _cluster = await StartClusterAsync(3, tls: false);
        await using (var root = await EnableAsync(_cluster)) await root.PutAsync("k", "v");
        var (node, file) = (_cluster.Nodes[0], Path.Combine(_cluster.Nodes[0].Data, RootReset.FileName));
        string[] reset = ["auth", "reset-root", "--data", node.Data];
        Assert.Contains("is in use", (await RunAsync(reset, "s3cret anew")).Error);
        await Task.WhenAll(_cluster.Nodes.Select(each => each.CrashAsync()));

        Assert.Equal(0, (await RunAsync(reset, "s3cret anew")).Code);
        Assert.DoesNotContain("s3cret", await File.ReadAllTextAsync(file, Encoding.Latin1));
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        // A start without a quorum does not lose the request.
        await node.StartAsync();
        await node.CrashAsync();
        foreach (var each in _cluster.Nodes) await each.StartAsync();

        await Poll.UntilAsync(() => !File.Exists(file));
        await using var client = await ConnectAsync(_cluster, "root", "s3cret anew");
        Assert.Equal("v", (await client.GetAsync("k")).Text);
        await Assert.ThrowsAsync<AuthenticationFailedException>(() => ConnectAsync(_cluster, "root"));
        await Poll.UntilAsync(() =>
            MemoryLogger.Lines(node.Log).Any(line => line.Contains("'root' was reset", StringComparison.Ordinal)));
    }

    [Fact, Trait(Tier.Name, Tier.Slow)]
    public async Task A_reset_adds_root_with_its_role_if_there_is_none()
    {
        _cluster = await StartClusterAsync(1, tls: true);
        var node = _cluster.Nodes[0];
        await node.CrashAsync();

        Assert.Equal(2, (await RunAsync(["auth", "reset-root", "--data", $"{node.Data}/.."], "s3cret")).Code);
        Assert.Equal(0, (await RunAsync(["auth", "reset-root", "--data", node.Data], "s3cret")).Code);
        await node.StartAsync();

        await Poll.UntilAsync(() => !File.Exists(Path.Combine(node.Data, RootReset.FileName)));
        await using var client = await ConnectAsync(_cluster, null);
        Assert.True(await client.GetUserAsync("root") is { Roles: ["root"], HasPassword: true });
    }

    private static async Task<(int Code, string Output, string Error)> RunAsync(string[] arguments, string input)
    {
        using var terminal = new TestTerminal(input);
        var code = await TestedCli.RunAsync(arguments, terminal.Terminal);
        return (code, terminal.Output.ReplaceLineEndings("\n"), terminal.Error.ReplaceLineEndings("\n"));
    }

    private Task<(int Code, string Output, string Error)> RunAsync(
        string line, string? user = null, string input = "")
    {
        string[] login = user is null ? [] : ["--user", user, "--password-file", "-"];
        return RunAsync(
            ["-c", _cluster.Endpoints[0], "--timeout", "90", .. login, .. line.Split(' ')],
            user is null ? input : $"{PasswordOf(user)}\n{input}");
    }

    private async Task<string> FailureAsync(string line, string? user = null)
    {
        var run = await RunAsync(line, user);
        return $"{run.Code} {run.Error}";
    }

    private async Task ExpectAsync(string output, string line, string? user = null, string input = "") =>
        Assert.Equal((0, output.ReplaceLineEndings("\n"), ""), await RunAsync(line, user, input));
}
