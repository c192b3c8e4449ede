using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;
using static RecoverKV.MultiNode.Specs.Logins.SecuredCluster;

namespace RecoverKV.MultiNode.Specs.Logins;

/// <summary>The audit log names who acted, and has the refusals that callers see.</summary>
public sealed class AuditSpec : MultiNodeSpec
{
    private TestCluster _cluster = null!;

    [Fact]
    public async Task The_first_user_is_added_in_the_name_of_the_certificate()
    {
        _cluster = await StartClusterAsync(1, tls: true);
        await using var admin = await ConnectAsync(_cluster, null);
        await admin.AddUserAsync("root", null);
        Assert.Contains("Allowed user 'client' to add", Assert.Single(await LinesAsync("the user 'root'")));
    }

    [Fact]
    public async Task A_write_that_succeeds_without_its_previous_value_is_no_refusal()
    {
        _cluster = await StartClusterAsync(1, tls: false);
        await using var root = await EnableAsync(_cluster);
        await AddAsync(root, "sensor", PermissionType.Write);
        await using var sensor = await ConnectAsync(_cluster, "sensor");

        await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => sensor.PutAsync("sensor/k", "v")));
        await sensor.DeleteAsync("sensor/k");
        foreach (var line in new[] { "put sensor/k v", "put sensor/k v --ttl 60", "delete sensor/k" })
        {
            using var terminal = new TestTerminal(PasswordOf("sensor"));
            string[] login = ["-c", _cluster.Endpoints[0], "--user", "sensor", "--password-file", "-"];
            Assert.Equal(0, await TestedCli.RunAsync(
                [.. line.Split(' '), .. login, "--timeout", "90"], terminal.Terminal));
        }

        await Assert.ThrowsAsync<PermissionDeniedException>(() => sensor.PutAsync("other", "v"));
        await Assert.ThrowsAsync<PermissionDeniedException>(
            () => sensor.PutAsync("sensor/last", "v", returnPrevious: true));

        Assert.Collection(
            await LinesAsync("Refused a", last: "sensor/last"),
            line => Assert.Matches("user 'sensor' may not write .*other", line),
            line => Assert.Matches("user 'sensor' may not read .*sensor/last", line));
    }

    [Fact]
    public async Task A_health_check_without_permission_is_refused_once_and_still_needs_its_login()
    {
        _cluster = await StartClusterAsync(1, tls: false);
        await using var root = await EnableAsync(_cluster);
        await AddAsync(root, "web");
        var services = new ServiceCollection().AddLogging().AddRecoverKv(_cluster.Endpoints[0], options =>
            (options.User, options.Password) = ("web", PasswordOf("web")));
        services.AddHealthChecks().AddRecoverKv(timeout: TestCluster.Timeout);
        await using var provider = services.BuildServiceProvider();
        var health = provider.GetRequiredService<HealthCheckService>();

        for (var i = 0; i < 3; i++) Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Status);
        await root.DeleteUserAsync("web");

        Assert.Single(await LinesAsync("Refused a", last: "delete the user 'web'"));
        Assert.Equal(HealthStatus.Unhealthy, (await health.CheckHealthAsync()).Status);
    }

    [Fact]
    public async Task A_wrong_password_is_no_refusal_while_authentication_is_disabled()
    {
        _cluster = await StartClusterAsync(1, tls: false);
        await using (var admin = await ConnectAsync(_cluster, null)) await AddAsync(admin, "app");
        await using var client = await ConnectAsync(_cluster, "app", "wrong");
        await client.PutAsync("k", "v");
        Assert.Empty(await LinesAsync("Refused a", last: "Ignored a login as 'app'"));
    }

    /// <summary>The lines with a text, once the last event that is expected has been logged.</summary>
    private async Task<List<string>> LinesAsync(string text, string? last = null)
    {
        List<string> With(string part) =>
            [.. MemoryLogger.Lines(_cluster.Nodes[0].Log).Where(line => line.Contains(part, StringComparison.Ordinal))];
        await Poll.UntilAsync(() => With(last ?? text).Count > 0, what: $"\"{last ?? text}\" is logged");
        return With(text);
    }
}
