using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Extensions;
using RecoverKV.Specs;
using Xunit.Abstractions;

namespace RecoverKV.MultiNode.Specs.Applications;

/// <summary>What an embedded node does to the process of an application.</summary>
public sealed class GuestSpec(ITestOutputHelper output)
{
    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public Task Disposed_clusters_leave_nothing_behind() => LeaveNothingAsync(8);

    [LinuxFact]
    [Trait(Tier.Name, Tier.Full)]
    public Task A_hundred_disposed_clusters_leave_nothing_behind() => LeaveNothingAsync(100);

    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task Another_SQLite_provider_is_named_and_stays_in_place()
    {
        using var application = new Application("other-sqlite");

        Assert.Contains("SQLitePCLRaw provider \"sqlite3\"", await application.LineAsync("refused"));
        Assert.Equal("sqlite3", await application.LineAsync("provider"));
    }

    [Fact]
    public async Task Configuration_comes_from_the_own_node_before_the_host_is_built_and_is_reloaded()
    {
        using var folder = new TemporaryFolder();
        var hocon = $$"""
            recoverkv { node = app, members = ["app@127.0.0.1:{{Ports.Next()}}"], log-level = INFO }
            recoverkv.data = "{{folder.Path.Replace('\\', '/')}}"
            """;
        foreach (var (stored, next) in new[] { (null, "first"), ("first", "second") })
        {
            var (builder, log) = (new HostApplicationBuilder(), new RecordedLog());
            builder.Services.AddSingleton<ILoggerFactory>(log);
            await using var server = await builder.StartRecoverKvServerAsync(hocon);
            builder.Configuration.AddRecoverKv(server.Endpoint, "config/");
            Assert.Equal(stored, builder.Configuration["Greeting"]);

            using var host = builder.Build();
            await host.StartAsync();
            await using var client = await RecoverKvClient.ConnectAsync(server.Endpoint);
            await client.PutAsync("config/Greeting", next);

            await Poll.UntilAsync(() => builder.Configuration["Greeting"] == next);
            await log.ExpectAsync("Information ReplicaStarted");
            await host.StopAsync();
            Assert.True(server.Completion.IsCompletedSuccessfully);
        }
    }

    private async Task LeaveNothingAsync(int clusters)
    {
        using var application = new Application("clusters", $"{clusters}");

        await application.LineAsync("done", TimeSpan.FromSeconds(300 + 10 * clusters));

        output.WriteLine($"{application}");
        // The bytes of the managed heap, the open handles, and the names of threads if any are left.
        var left = application.Lines("left").Select(line => line.Split(' ', 3)).ToArray();
        Assert.Equal(["0", "0"], application.Lines("nodes"));
        Assert.Empty(left[1].Skip(2));
        Assert.True(Growth(0) < clusters << 20 && Growth(1) < 3, $"{application}");
        Assert.Single(application.Lines("settings").Distinct());

        long Growth(int field) => long.Parse(left[1][field], CultureInfo.InvariantCulture)
            - long.Parse(left[0][field], CultureInfo.InvariantCulture);
    }
}
