using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs.Host;
using static RecoverKV.MultiNode.Specs.Logins.SecuredCluster;

namespace RecoverKV.MultiNode.Specs.Logins;

/// <summary><c>auth enable</c> refuses to lock out its caller.</summary>
public sealed class LockoutSpec : MultiNodeSpec
{
    private TestCluster _cluster = null!;

    [Fact]
    public async Task A_certificate_must_name_a_user_with_the_role_root()
    {
        _cluster = await StartClusterAsync(1, tls: true);
        await using var admin = await ConnectAsync(_cluster, null);
        await admin.AddUserAsync("root", null);

        Assert.Matches("^3 .*'client', which does not exist.*user add client --no-password", await EnableAsync());
        await admin.AddUserAsync("client", null);
        Assert.Matches("^3 .*'client', which lacks the role root.*--force", await EnableAsync());
        Assert.False(await admin.IsAuthEnabledAsync());

        await admin.GrantRoleAsync("client", "root");
        Assert.Equal("0 ", await EnableAsync());
        Assert.True(await admin.IsAuthEnabledAsync());
    }

    [Fact]
    public async Task A_password_must_be_that_of_a_user_with_the_role_root()
    {
        _cluster = await StartClusterAsync(1, tls: false);
        await using var admin = await ConnectAsync(_cluster, null);
        await SetAsync(admin, AccessAction.AddUser, "root", PasswordOf("root"));
        await AddAsync(admin, "app");

        Assert.Matches("^3 .*'app', which lacks the role root", await EnableAsync("--user app", PasswordOf("app")));
        Assert.Matches("^3 .*the login as 'root' failed", await EnableAsync("--user root", "wrong"));
        Assert.False(await admin.IsAuthEnabledAsync());
        Assert.Equal("0 ", await EnableAsync("--user root", PasswordOf("root")));
    }

    [Fact]
    public async Task Without_any_way_to_log_in_it_must_be_forced()
    {
        _cluster = await StartClusterAsync(1, tls: false);
        await using var admin = await ConnectAsync(_cluster, null);
        await admin.AddUserAsync("root", null);

        Assert.Matches("^3 .*no user with the role root has a password", await EnableAsync());
        Assert.Equal("0 ", await EnableAsync("--force"));
        Assert.True(await admin.IsAuthEnabledAsync());
    }

    private async Task<string> EnableAsync(string options = "", string? password = null)
    {
        List<string> arguments = ["auth", "enable", "-c", _cluster.Endpoints[0], "--timeout", "90"];
        arguments.AddRange(options.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        if (password is not null) arguments.AddRange("--password-file", "-");
        if (_cluster.Tls?.Client is { } tls)
            arguments.AddRange("--cacert", tls.Authority, "--cert", tls.Certificate!, "--key", tls.Key!);
        using var terminal = new TestTerminal(password ?? "");
        return $"{await TestedCli.RunAsync([.. arguments], terminal.Terminal)} {terminal.Error}";
    }
}
