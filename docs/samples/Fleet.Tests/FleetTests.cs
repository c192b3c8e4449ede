using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client;
using RecoverKV.Server.Testing;
using Xunit;

namespace Fleet.Tests;

/// <summary>Each test has its own cluster and instances, all in this process and on free ports.</summary>
public sealed class FleetTests : IAsyncLifetime
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly List<WebApplication> _apps = [];
    private RecoverKvTestCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await RecoverKvTestCluster.StartAsync();

    public async Task DisposeAsync()
    {
        foreach (var app in _apps)
        {
            await app.StopAsync();
            await app.DisposeAsync();
        }
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task ChangedSettingReachesBothInstances()
    {
        var (first, second) = (await StartAsync(), await StartAsync());
        Assert.Equal("Welcome", await Http.GetStringAsync(Url(first)));

        await _cluster.Client.PutAsync("fleet/settings/Site/Greeting", "Hello");

        await EventuallyAsync(async () => Assert.Equal("Hello", await Http.GetStringAsync(Url(first))));
        await EventuallyAsync(async () => Assert.Equal("Hello", await Http.GetStringAsync(Url(second))));
    }

    [Fact]
    public async Task FeatureFlagSwitchesWithoutARestart()
    {
        var app = await StartAsync();

        await _cluster.Client.PutAsync("fleet/settings/FeatureManagement/Signature", "True");
        await EventuallyAsync(async () => Assert.EndsWith(Id(app), await Http.GetStringAsync(Url(app))));

        await _cluster.Client.PutAsync("fleet/settings/FeatureManagement/Signature", "False");
        await EventuallyAsync(async () => Assert.Equal("Welcome", await Http.GetStringAsync(Url(app))));
    }

    [Fact]
    public async Task SecondInstanceTakesOverWhenTheLeaderStops()
    {
        var (first, second) = (await StartAsync(), await StartAsync());
        await ListsAsync(first, [first, second]);
        await ListsAsync(second, [first, second]);
        await EventuallyAsync(async () => Assert.Equal(2, (await ReportAsync(first)).Instances));
        var before = await ReportAsync(first);
        var (leader, other) = before.Leader == Id(first) ? (first, second) : (second, first);

        await leader.StopAsync();

        await ListsAsync(other, [other]);
        await EventuallyAsync(async () => Assert.Equal(Id(other), (await ReportAsync(other)).Leader));
        Assert.True((await ReportAsync(other)).FencingToken > before.FencingToken);
    }

    [Fact]
    public async Task InstancesServeAndStartWhileTheClusterIsDown()
    {
        await _cluster.Client.PutAsync("fleet/settings/Site/Greeting", "Hello");
        var first = await StartAsync();
        await ListsAsync(first, [first]);

        await _cluster.Nodes[0].KillAsync();
        var second = await StartAsync();

        await ListsAsync(first, [first], isCurrent: false);
        using var notLoaded = await Http.GetAsync($"{Url(second)}/instances");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, notLoaded.StatusCode);
        Assert.Equal("Welcome", await Http.GetStringAsync(Url(second)));

        await _cluster.Nodes[0].StartAsync();

        await ListsAsync(first, [first, second]);
        await EventuallyAsync(async () => Assert.Equal(2, (await ReportAsync(second)).Instances));
        await EventuallyAsync(async () => Assert.Equal("Hello", await Http.GetStringAsync(Url(second))));
    }

    private async Task<WebApplication> StartAsync()
    {
        var app = FleetApp.Create(["--urls=http://127.0.0.1:0", $"--ConnectionStrings:kv={_cluster.ConnectionString}"]);
        _apps.Add(app);
        await app.StartAsync();
        return app;
    }

    private static string Url(WebApplication app) => app.Urls.Single();

    private static string Id(WebApplication app) => app.Services.GetRequiredService<Identity>().Id;

    private static async Task<Report> ReportAsync(WebApplication app) =>
        (await Http.GetFromJsonAsync<Listing<Report>>($"{Url(app)}/reports"))!.Items["latest"];

    private static Task ListsAsync(WebApplication app, WebApplication[] expected, bool isCurrent = true) =>
        EventuallyAsync(async () =>
        {
            var listing = (await Http.GetFromJsonAsync<Listing<Instance>>($"{Url(app)}/instances"))!;
            Assert.Equal(expected.Select(Url).Order(), listing.Items.Values.SelectMany(each => each.Urls).Order());
            Assert.Equal(isCurrent, listing.IsCurrent);
        });

    // A change reaches the instances a moment after its commit.
    private static async Task EventuallyAsync(Func<Task> assertion)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < TimeSpan.FromMinutes(1); await Task.Delay(50))
            if (await Record.ExceptionAsync(assertion) is null) return;
        await assertion();
    }
}
