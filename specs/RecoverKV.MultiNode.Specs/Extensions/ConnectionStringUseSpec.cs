using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.MultiNode.Specs.Logins;
using RecoverKV.Server.Testing;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>The components that take a connection string.</summary>
public sealed class ConnectionStringUseSpec
{
    private static readonly RecoverKvClientOptions Patient =
        new() { Deadline = TestCluster.Timeout, ConnectTimeout = TestCluster.Timeout };

    [Fact]
    public async Task One_string_leads_every_component_to_its_space_over_tls()
    {
        using var folder = new TemporaryFolder();
        await using var cluster =
            await RecoverKvTestCluster.StartAsync(1, new TestTls(folder.Path, ["node1"]).Hocon("node1"));
        await cluster.Client.CreateSpaceAsync("shop", new() { QuotaBytes = 16 << 20 });
        var text = $"{cluster.ConnectionString};Space=shop";
        await using var client = await RecoverKvClient.ConnectAsync(text, Patient);
        Assert.Equal("shop", (await SpanOfAsync(() => client.PutAsync("config/k", "v"))).GetTagItem("db.namespace"));

        var builder = BuilderWith($"ConnectionStrings:kv={text}");
        var lease = new RecoverKvLeaseOption { ConnectionString = text, LeaseOperationTimeout = TestCluster.Timeout };
        builder.Configuration.AddRecoverKv(text, "config/");
        builder.AddRecoverKv("kv").Services.AddAkka("app", akka => akka
            .WithRecoverKv(text, Patient).WithRecoverKvLease(lease).WithRecoverKvDiscovery(text, "s", "localhost", 1));
        using var host = builder.Build();
        await host.StartAsync();

        Assert.Equal("v", builder.Configuration["k"]);
        Assert.Equal("v", (await host.Services.GetRequiredService<IRecoverKvClient>().GetAsync("config/k")).Text);
        var store = host.Services.GetRequiredService<ActorRegistry>().Get<RecoverKvStore>();
        Assert.Equal("v", (await store.Ask<ValueRead>(new Get("config/k"), TestCluster.Timeout)).Text);
        var leases = LeaseProvider.Get(host.Services.GetRequiredService<ActorSystem>());
        Assert.True(await leases.GetLease("job", lease.ConfigPath, "ann").Acquire());
        await Poll.UntilAsync(async () => (await client.RangeAsync(KeyRange.Prefix("akka/"))).Items.Count == 2);
        Assert.False((await cluster.Client.GetAsync("config/k")).Exists);
        await host.StopAsync();
    }

    [Fact]
    public async Task It_logs_in_and_a_refused_password_stays_out_of_the_log_and_the_error()
    {
        await using var cluster = await TestCluster.StartAsync(1, tls: false);
        await using var root = await SecuredCluster.EnableAsync(cluster);
        var (log, start) = (new RecordedLog(), $"{cluster.Endpoints[0]};User=root;Password=");
        await using var services = new ServiceCollection().AddSingleton<ILoggerFactory>(log)
            .AddRecoverKv(start + SecuredCluster.PasswordOf("root")).AddKeyedRecoverKv("wrong", start + "s3cret")
            .BuildServiceProvider();

        Assert.True((await services.GetRequiredService<IRecoverKvClient>().PutAsync("k", "v")).Applied);
        var failure = await Assert.ThrowsAsync<AuthenticationFailedException>(
            () => services.GetRequiredKeyedService<IRecoverKvClient>("wrong").GetAsync("k"));

        await log.ExpectAsync("Warning ConnectFailed");
        Assert.False(log.Has("", "s3cret"));
        Assert.DoesNotContain("s3cret", failure.ToString());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_password_of_a_lease_option_stays_out_of_the_HOCON(bool isInString)
    {
        await using var cluster = await TestCluster.StartAsync(1, tls: false);
        await using var root = await SecuredCluster.EnableAsync(cluster);
        var (builder, password) = (BuilderWith(), SecuredCluster.PasswordOf("root"));
        RecoverKvLeaseOption lease = isInString
            ? new() { ConnectionString = $"{cluster.Endpoints[0]};User=root;Password={password}" }
            : new() { ConnectionString = cluster.Endpoints[0], User = "root", Password = password };
        builder.Services.AddAkka("app", akka => akka
            .WithRecoverKvLease(lease).WithRecoverKvLease(new() { LeaseOperationTimeout = TestCluster.Timeout }));
        using var host = builder.Build();
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();

        Assert.DoesNotContain(password, system.Settings.Config.ToString(includeFallback: true));
        Assert.True(await LeaseProvider.Get(system).GetLease("job", lease.ConfigPath, "ann").Acquire());
        await host.StopAsync();
    }

    [Fact]
    public void A_named_string_does_not_replace_endpoints_that_are_given()
    {
        var builder = BuilderWith(
            "ConnectionStrings:RecoverKV=first", "ConnectionStrings:a=second", "ConnectionStrings:b=unused",
            "RecoverKV:b:Endpoints=third");
        builder.Services.AddRecoverKv().AddKeyedRecoverKv("a").AddKeyedRecoverKv("b").AddKeyedRecoverKv("c", "a");
        using var host = builder.Build();

        var options = host.Services.GetRequiredService<IOptionsMonitor<RecoverKvOptions>>();
        string[] names = ["", "a", "b", "c"];
        Assert.Equal(["first", "second", "third", "a"], names.Select(name => options.Get(name).Endpoints));
    }

    [Theory]
    [InlineData("absent", "ConnectionStrings:absent is not set")]
    [InlineData("kv", "the setting after Password is not NAME=VALUE")]
    [InlineData("localhost;Password=s3cret", "Expected the name of a connection string")]
    public async Task A_missing_or_malformed_string_stops_the_start(string name, string cause)
    {
        var builder = BuilderWith("ConnectionStrings:kv=localhost;Password=a;s3cret");

        var failure = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            builder.AddRecoverKv(name);
            using var host = builder.Build();
            await host.StartAsync();
        });

        Assert.Contains(cause, failure.Message);
        Assert.DoesNotContain("s3cret", failure.ToString());
    }

    private static HostApplicationBuilder BuilderWith(params string[] settings) =>
        new(new HostApplicationBuilderSettings { DisableDefaults = true, Args = settings });

    // Only this call is sampled, because other specs share the process.
    private static async Task<Activity> SpanOfAsync(Func<Task> call)
    {
        var spans = new ConcurrentQueue<Activity>();
        using var parent = new Activity("spec").Start();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == RecoverKvTelemetry.ActivitySourceName,
            Sample = (ref _) =>
                Activity.Current == parent ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await call();
        return Assert.Single(spans, span => span.Parent == parent);
    }
}
