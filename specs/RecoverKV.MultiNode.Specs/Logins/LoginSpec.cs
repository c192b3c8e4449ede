using Akka.Configuration;
using Akka.Coordination;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RecoverKV.Client;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Harness;
using static RecoverKV.MultiNode.Specs.Logins.SecuredCluster;

namespace RecoverKV.MultiNode.Specs.Logins;

/// <summary>How the client libraries become a user, and stay one.</summary>
public sealed class LoginSpec(SecuredCluster secured) : MultiNodeSpec, IClassFixture<SecuredCluster>
{
    [Fact]
    public async Task A_wrong_password_fails_the_connect_and_costs_one_attempt()
    {
        await AddAsync(secured.Root, "typo");
        var node = secured.Cluster.Endpoints[0];

        for (var attempt = 0; attempt < 4; attempt++)
        {
            var options = Options(secured.Cluster, "typo", $"not this {attempt}");
            var failure = await Assert.ThrowsAsync<AuthenticationFailedException>(
                () => RecoverKvClient.ConnectAsync(node, options));
            Assert.StartsWith("The login as 'typo' failed: ", failure.Message);
            Assert.DoesNotContain("not this", $"{failure} {options}");
        }

        // The limit is five failures.
        await using var client = await RecoverKvClient.ConnectAsync(node, Options(secured.Cluster, "typo"));
        Assert.True((await client.PutAsync("typo/k", "v")).Applied);
    }

    [Fact]
    public async Task One_client_enables_authentication_and_changes_its_password_without_a_failed_call()
    {
        // A write that is resent after a view change, and is then refused for its login, has an unknown outcome. A
        // pause of this process must not add that second event.
        var cluster = await StartClusterAsync(3, "recoverkv { lease = 5s, silence-limit = 5s }", tls: false);
        await using var client = await ConnectAsync(cluster, "root");
        await using var watch = await StartWatchAsync(client, "last");
        await using var lease = await client.GrantLeaseAsync(TestCluster.Timeout);
        using var done = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, 8).Select(async caller =>
        {
            for (var count = 1; !done.IsCancellationRequested; count++)
            {
                Assert.Equal(count, await client.IncrementAsync($"count/{caller}"));
                Assert.Equal($"{count}", (await client.GetAsync($"count/{caller}")).Text);
            }
        }));

        await client.AddUserAsync("root", PasswordOf("root"));
        await client.GrantRoleAsync("root", "root");
        await client.EnableAuthAsync();
        await client.CheckpointAsync("n2");
        await client.ChangePasswordAsync("root", "the second one");
        Assert.NotNull(await client.KeepAliveAsync(lease.Id));
        Assert.Equal(["root"], await client.ListUsersAsync());
        await client.PutAsync("last", "seen");
        await done.CancelAsync();
        await load;

        Assert.Equal("seen", (await NextAsync(watch)).Text);
        await Assert.ThrowsAsync<AuthenticationFailedException>(() => ConnectAsync(cluster, "root"));
    }

    [Fact]
    public async Task A_token_is_valid_on_other_nodes_and_after_a_fail_over()
    {
        var cluster = await StartClusterAsync(3, tls: false);
        await using (var root = await EnableAsync(cluster)) await AddAsync(root, "app");
        var sequencer = await cluster.SequencerAsync();
        // The other nodes take no password of this user for a minute.
        foreach (var node in cluster.Nodes.Where(node => node != sequencer))
        {
            foreach (var password in Enumerable.Range(0, 5).Select(i => $"wrong {i}").Append(PasswordOf("app")))
                await Assert.ThrowsAsync<AuthenticationFailedException>(
                    () => RecoverKvClient.ConnectAsync(node.Endpoint, Options(cluster, "app", password)));
        }

        await using var client = await RecoverKvClient.ConnectAsync(sequencer.Endpoint, Options(cluster, "app"));
        await client.PutAsync("app/k", "before");
        await sequencer.CrashAsync();

        await client.PutAsync("app/k", "after");
        Assert.Equal("after", (await client.GetAsync("app/k")).Text);
    }

    [Theory]
    [InlineData("changed")]
    [InlineData("deleted")]
    public async Task A_new_password_or_a_deletion_ends_the_login(string user)
    {
        await using var client = await secured.NewUserAsync(user);
        await using var watch = await StartWatchAsync(client, $"{user}/");
        await client.PutAsync($"{user}/k", "v");
        await NextAsync(watch);

        await (user == "changed"
            ? SetAsync(secured.Root, AccessAction.SetPassword, user, "another")
            : secured.Root.DeleteUserAsync(user));

        await Assert.ThrowsAsync<AuthenticationFailedException>(() => NextAsync(watch));
        for (var call = 0; call < 10; call++)
        {
            await Assert.ThrowsAsync<AuthenticationFailedException>(() => client.GetAsync($"{user}/k"));
            var failure = await Assert.ThrowsAsync<AuthenticationFailedException>(
                () => client.PutAsync($"{user}/k", "w"));
            Assert.Contains($"the login as '{user}' failed", failure.Message);
        }

        Assert.Equal("v", (await secured.Root.GetAsync($"{user}/k")).Text);
        if (user == "deleted") return;
        // Those calls have not used up the user's attempts.
        await using var next = await ConnectAsync(secured.Cluster, user, "another");
        await next.PutAsync($"{user}/k", "w");
    }

    [Fact]
    public async Task A_certificate_names_the_user_unless_the_client_has_another_and_nodes_still_join()
    {
        var cluster = await StartClusterAsync(1, tls: true);
        await using var root = await EnableAsync(cluster);
        await using var certified = await ConnectAsync(cluster, null);
        await Assert.ThrowsAsync<PermissionDeniedException>(() => certified.GetAsync("k"));

        // As the hooks of the Helm chart are set up.
        await root.AddUserAsync("client", null);
        await root.GrantRoleAsync("client", "root");
        await certified.PutAsync("k", "v");
        await certified.AddMemberAsync("n9", $"127.0.0.1:{Ports.Next()}");
        await certified.RemoveMemberAsync("n9");

        await AddAsync(root, "guest");
        await using var guest = await ConnectAsync(cluster, "guest");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => guest.GetAsync("k"));
        await root.DeleteUserAsync("guest");
        await Assert.ThrowsAsync<AuthenticationFailedException>(() => guest.GetAsync("k"));
        await JoinAsync(cluster);
    }

    [Fact]
    public async Task A_node_joins_with_the_secret_alone()
    {
        var cluster = await StartClusterAsync(1, tls: false);
        await using var root = await EnableAsync(cluster);
        await JoinAsync(cluster);
    }

    [Fact]
    public async Task A_password_goes_to_another_machine_only_with_tls_or_the_opt_in()
    {
        var options = new RecoverKvClientOptions { User = "app", Password = "hidden" };
        var refusal = await Assert.ThrowsAnyAsync<ArgumentException>(
            () => RecoverKvClient.ConnectAsync("db.invalid", options));
        Assert.Matches("db.invalid without TLS.*AllowPasswordWithoutTls", refusal.Message);
        Assert.True((options with { AllowPasswordWithoutTls = true }).MaySendPasswordTo("db.invalid"));
        Assert.DoesNotContain("hidden", options.ToString());
    }

    [Fact]
    public async Task A_registered_client_logs_in_and_is_healthy_without_any_permission()
    {
        await AddAsync(secured.Root, "web");
        var settings = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Endpoints"] = secured.Cluster.Endpoints[0],
            ["Deadline"] = "00:01:00",
            ["User"] = "web",
            ["Password"] = PasswordOf("web"),
        }).Build();
        var services = new ServiceCollection().AddLogging().AddRecoverKv(settings)
            .AddKeyedRecoverKv("wrong", settings, options => options.Password = "wrong");
        services.AddHealthChecks().AddRecoverKv(name: "right", timeout: TestCluster.Timeout)
            .AddRecoverKv("wrong", name: "wrong", timeout: TestCluster.Timeout);
        await using var provider = services.BuildServiceProvider();

        await provider.GetRequiredService<IRecoverKvClient>().PutAsync("web/k", "v");
        await Assert.ThrowsAsync<AuthenticationFailedException>(
            () => provider.GetRequiredKeyedService<IRecoverKvClient>("wrong").GetAsync("web/k"));

        var health = (await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries;
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Unhealthy), (health["right"].Status, health["wrong"].Status));
    }

    [Fact]
    public async Task An_Akka_lease_logs_in()
    {
        await AddAsync(secured.Root, "akka");
        var config = ConfigurationFactory.ParseString($$"""
            {{RecoverKvLease.ConfigPath}} {
              endpoints = ["{{secured.Cluster.Endpoints[0]}}"]
              lease-operation-timeout = 60s
              user = akka
              password = "{{PasswordOf("akka")}}"
            }
            """).WithFallback(RecoverKvLease.DefaultConfig);
        var lease = LeaseProvider.Get(StartSystem(config)).GetLease("jobs", RecoverKvLease.ConfigPath, "owner");

        Assert.True(await lease.Acquire());
        Assert.True(await lease.Release());
    }

    private static async Task JoinAsync(TestCluster cluster)
    {
        var joiner = await cluster.StartJoinerAsync("n2");
        await cluster.WaitUntilAsync("it is an in-sync member", statuses =>
            statuses.IsAlive(joiner) && statuses[joiner]!.Figures!.Members.Count(member => member.IsInSync) == 2);
    }
}
