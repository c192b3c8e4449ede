using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Coordination;
using Akka.Discovery;
using Akka.Hosting;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Extensions;
using AkkaLease = Akka.Coordination.Lease;

namespace RecoverKV.MultiNode.Specs.Recipes;

/// <summary>A host with each recipe and integration. Its login is in the section <c>RecoverKV</c>.</summary>
internal sealed class EveryPart : IAsyncDisposable
{
    public const string Password = "the password of app";

    public const string Campaign = "campaign leader", Registration = "registration up/a", View = "view of up/",
        LiveSettings = "configuration under settings/", KeyRing = "key ring", Store = "store actor recoverkv",
        Lease = "Akka lease", Lookup = "Akka discovery", Instance = "registration akka/services/shop/[::1]:8558";

    public static readonly string[] All =
        [Campaign, Registration, View, LiveSettings, KeyRing, Store, Lease, Lookup, Instance];

    private static readonly TimeSpan Brief = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _end = new();
    private readonly IHost _host;
    private Task _using = Task.CompletedTask;

    private EveryPart(string contact)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(
            [$"ConnectionStrings:kv={contact}", "RecoverKV:User=app", $"RecoverKV:Password={Password}"]);
        builder.AddRecoverKv("kv", settings: "settings/", optional: true);
        var login = $"{contact};User=app;Password={Password}";
        builder.Services.AddSingleton<ILoggerFactory>(Log).AddSingleton(this)
            .AddRecoverKvLeader<Job>("leader", new() { TimeToLive = Brief })
            .AddRecoverKvRegistration("up/a", _ => "a", new() { TimeToLive = Brief })
            .AddRecoverKvView<string>("up/", item => Consume(item.Text))
            .AddAkka("shop", akka => akka
                .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
                .WithRecoverKv(login).WithRecoverKvDiscovery(login, "shop", "[::1]").WithRecoverKvHealthCheck()
                .WithRecoverKvLease(new()
                {
                    ConnectionString = login,
                    HeartbeatTimeout = Brief,
                    HeartbeatInterval = Brief / 10,
                }))
            .AddHealthChecks().AddRecoverKv();
        builder.Services.AddDataProtection().PersistKeysToRecoverKv();
        ChangeToken.OnChange(((IConfiguration)builder.Configuration).GetReloadToken, () => Consume(""));
        _host = builder.Build();
    }

    public RecordedLog Log { get; } = new();

    /// <summary>While it is reset, the view's parser, the settings' callback and the job do not return.</summary>
    public ManualResetEventSlim Consumers { get; } = new(true);

    public Leadership? Term { get; private set; }

    public IRecoverKvClient Client => Get<IRecoverKvClient>();

    public IActorRef StoreActor => Get<ActorRegistry>().Get<RecoverKvStore>();

    public AkkaLease AkkaLease =>
        LeaseProvider.Get(Get<ActorSystem>()).GetLease("job", RecoverKvLease.ConfigPath, "a");

    public static async Task<EveryPart> StartAsync(string contact)
    {
        var application = new EveryPart(contact);
        await application._host.StartAsync();
        var discovery = Discovery.Get(application.Get<ActorSystem>()).Default;
        application._using = Task.WhenAll(
            application.RepeatAsync(application.AkkaLease.Acquire),
            application.RepeatAsync(() => application.StoreActor.Ask<StoreReply>(new Get("k"), Brief)),
            application.RepeatAsync(() => discovery.Lookup("shop", Brief)));
        return application;
    }

    public T Get<T>() where T : notnull => _host.Services.GetRequiredService<T>();

    /// <summary>Waits until exactly these parts do not work, each for a reason that matches the pattern.</summary>
    public async Task ExpectFailingAsync(IReadOnlyCollection<string> parts, string reason = "")
    {
        HealthReport report = null!;
        string[] wrong = [];
        await Poll.TryUntilAsync(async () =>
        {
            report = await Get<HealthCheckService>().CheckHealthAsync();
            var states = report.Entries["recoverkv"].Data;
            wrong = [.. All.Select(part => (part, State: $"{states.GetValueOrDefault(part, part)}"))
                .Where(each => !Regex.IsMatch(each.State, Expected(each.part))).Select(each => each.State)];
            return wrong.Length == 0;
        });
        Assert.True(wrong.Length == 0, string.Join('\n', wrong));
        var (own, akka) = (report.Entries["recoverkv"], report.Entries["recoverkv-akka"]);
        Assert.Equal(parts.Count == 0 ? HealthStatus.Healthy : HealthStatus.Unhealthy, own.Status);
        Assert.All(parts, part => Assert.Contains($"The {part} has not been working since 20", own.Description));
        Assert.Equal([Lookup, Lease, Instance, Store], akka.Data.Keys.Order(StringComparer.Ordinal));
        foreach (var part in parts)
            await Log.ExpectAsync("Warning", part == View ? $"The {part} may be out of date" : $"{part} has not been");

        string Expected(string part) =>
            parts.Contains(part) ? $"has not been working since .*({reason})" : "has been working since";
    }

    /// <summary>Waits until all parts work, and the log says so of these.</summary>
    public async Task ExpectRecoveryAsync(IEnumerable<string> parts)
    {
        await ExpectFailingAsync([]);
        foreach (var part in parts)
        {
            await Poll.UntilAsync(
                () => Log.Has("Information", $"The {part} {(part == View ? "is current" : "works")} again")
                    || Log.Has("Information", $"The {part} has been working"),
                what: $"the log has the recovery of the {part}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        Consumers.Set();
        await _end.CancelAsync();
        await _host.StopAsync();
        await _using;
        await ((IAsyncDisposable)_host).DisposeAsync();
    }

    private string Consume(string value)
    {
        Consumers.Wait();
        return value;
    }

    // As an application, Akka's singleton and its bootstrap do.
    private async Task RepeatAsync(Func<Task> call)
    {
        for (; !_end.IsCancellationRequested; await Task.Delay(500))
            await call().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private sealed class Job(EveryPart application) : ILeaderJob
    {
        public async Task RunAsync(Leadership leadership, CancellationToken cancellationToken)
        {
            application.Term = leadership;
            await Task.Delay(Timeout.Infinite, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (!application.Consumers.IsSet) await Task.Delay(50, CancellationToken.None);
        }
    }
}
