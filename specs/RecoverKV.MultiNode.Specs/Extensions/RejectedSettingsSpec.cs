using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using RecoverKV.Client;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>An application keeps its last good settings when it rejects a change.</summary>
public sealed class RejectedSettingsSpec(OneNode node) : IClassFixture<OneNode>
{
    private readonly RecordedLog _log = new();

    [Theory]
    [InlineData("convert/", "s3cret")]
    [InlineData("validate/", "70000")]
    public async Task Options_never_see_a_change_that_they_reject(string prefix, string port)
    {
        await node.Client.PutAsync($"{prefix}Mail/Port", "25");
        using var host = await StartAsync(prefix);
        var (mail, configuration) = (Get<IOptionsMonitor<Mail>>(host), Get<IConfiguration>(host));
        var reloads = 0;
        using var counting = ChangeToken.OnChange(configuration.GetReloadToken, () => reloads++);

        await node.Client.Transaction()
            .Then(Operation.Put($"{prefix}Mail/Port", port), Operation.Put($"{prefix}Other", "new")).CommitAsync();

        await _log.ExpectAsync("Error ConfigurationRejected", prefix);
        using var scope = host.Services.CreateScope();
        var snapshot = scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Mail>>();
        Assert.Equal((25, 25, null, 0), (mail.CurrentValue.Port, snapshot.Value.Port, configuration["Other"], reloads));
        var health = await HealthAsync(host, HealthStatus.Degraded);
        Assert.Contains($"under {prefix} is rejected by Mail", health);
        Assert.DoesNotContain(port, health);

        await node.Client.PutAsync($"{prefix}Mail/Port", "587");
        await Poll.UntilAsync(() => mail.CurrentValue.Port == 587);
        Assert.Equal("new", configuration["Other"]);
        await HealthAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task Options_that_depend_on_others_are_validated_with_the_same_change()
    {
        Task SetAsync(int port, int limit) => node.Client.Transaction()
            .Then(Operation.Put("pair/Mail/Port", $"{port}"), Operation.Put("pair/Limit/Port", $"{limit}"))
            .CommitAsync();
        await SetAsync(5, 5);
        using var host = await StartAsync("pair/", services =>
        {
            services.AddOptions<Limit>().BindConfiguration("Limit");
            services.AddOptions<Mail>().Validate<IOptionsMonitor<Limit>>((a, b) => a.Port <= b.CurrentValue.Port);
        });
        var (mail, limit) = (Get<IOptionsMonitor<Mail>>(host), Get<IOptionsMonitor<Limit>>(host));

        await SetAsync(5, 2);
        await HealthAsync(host, HealthStatus.Degraded);
        Assert.Equal(5, limit.CurrentValue.Port);
        await SetAsync(10, 10);
        await Poll.UntilAsync(() => limit.CurrentValue.Port == 10);
        await Poll.UntilAsync(() => mail.CurrentValue.Port == 10);
    }

    [Fact]
    public async Task A_callback_that_throws_is_in_the_health_check_until_a_change_succeeds()
    {
        await node.Client.PutAsync("callback/Mail/Port", "25");
        using var host = await StartAsync("callback/");
        var configuration = Get<IConfiguration>(host);
        using var parsing = ChangeToken.OnChange(configuration.GetReloadToken, () => Guid.Parse(configuration["Id"]!));

        await node.Client.PutAsync("callback/Id", "none");
        Assert.Contains("has failed in a reload callback", await HealthAsync(host, HealthStatus.Degraded));
        await node.Client.PutAsync("callback/Id", $"{Guid.NewGuid()}");
        await HealthAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_source_s_own_validation_rejects_a_change_and_a_start()
    {
        await node.Client.PutAsync("own/Limit", "1");
        using var configuration = Load();

        await node.Client.PutAsync("own/Limit", "many");

        await _log.ExpectAsync("Error ConfigurationRejected", "own/");
        Assert.Equal("1", configuration["Limit"]);
        Assert.IsType<FormatException>(Assert.Throws<NotDoneException>(Load).InnerException);

        ConfigurationManager Load()
        {
            var manager = new ConfigurationManager();
            manager.AddRecoverKv(source =>
            {
                (source.Connection.Endpoints, source.Prefix, source.LoggerFactory) = (node.Endpoint, "own/", _log);
                source.Validate = settings => _ = int.Parse(settings["Limit"]!, null);
            });
            return manager;
        }
    }

    private static T Get<T>(IHost host) where T : notnull => host.Services.GetRequiredService<T>();

    private static async Task<string> HealthAsync(IHost host, HealthStatus status)
    {
        HealthReportEntry entry = default;
        await Poll.UntilAsync(async () =>
            (entry = (await Get<HealthCheckService>(host).CheckHealthAsync()).Entries["recoverkv"]).Status == status);
        return entry.Description ?? "";
    }

    private async Task<IHost> StartAsync(string prefix, Action<IServiceCollection>? more = null)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:kv", node.Endpoint)]);
        builder.AddRecoverKv("kv", settings: prefix);
        builder.Services.AddSingleton<ILoggerFactory>(_log).AddHealthChecks().AddRecoverKv();
        builder.Services.AddOptions<Mail>().BindConfiguration("Mail")
            .Validate(mail => mail.Port is > 0 and < 65536, "Mail:Port is no port.").ValidateOnStart();
        more?.Invoke(builder.Services);
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public sealed class Limit
    {
        public int Port { get; set; }
    }

    public sealed class Mail
    {
        public int Port { get; set; }
    }
}
