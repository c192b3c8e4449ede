using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using RecoverKV.Client.Extensions;

namespace Fleet;

/// <summary>
/// A web application whose instances share their settings, list each other, and elect one that runs a job.
/// See docs/use/recipes.md.
/// </summary>
internal static class FleetApp
{
    public static WebApplication Create(string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);
        var self = new Identity(Guid.NewGuid().ToString("N"));
        builder.Services.AddSingleton(self);

        // `recoverkv apply` puts settings.json below this prefix. It overrides appsettings.json, without a restart.
        builder.AddRecoverKv("kv", settings: "fleet/settings/", optional: true);
        builder.Services.AddHealthChecks().AddRecoverKv();
        builder.Services.Configure<SiteOptions>(builder.Configuration.GetSection("Site"));
        builder.Services.AddFeatureManagement();

        // Each instance keeps its own key present, and sees the keys of all.
        builder.Services.AddRecoverKvRegistration($"fleet/instances/{self.Id}", Describe, FleetJson.Default.Instance);
        builder.Services.AddRecoverKvView("fleet/instances/", FleetJson.Default.Instance);

        // One instance writes the report, and all serve it.
        builder.Services.AddRecoverKvLeader<ReportJob>("fleet/leader", new LeaderOptions { Value = self.Id });
        builder.Services.AddRecoverKvView("fleet/reports/", FleetJson.Default.Report);

        var app = builder.Build();
        app.MapHealthChecks("/health");
        app.MapGet("/", GreetAsync);
        app.MapGet("/instances", List<Instance>);
        app.MapGet("/reports", List<Report>);
        return app;
    }

    private static async Task<string> GreetAsync(
        IOptionsMonitor<SiteOptions> site, IFeatureManager features, Identity self) =>
        site.CurrentValue.Greeting + (await features.IsEnabledAsync("Signature") ? $", from {self.Id}" : "");

    // The registration calls this once the server listens, so the port is known.
    private static Instance Describe(IServiceProvider services)
    {
        var server = services.GetRequiredService<IServer>().Features.GetRequiredFeature<IServerAddressesFeature>();
        return new Instance(Environment.MachineName, [.. server.Addresses]);
    }

    // A view responds from memory, also while the cluster is down. It has no snapshot before its first load.
    private static IResult List<T>(LiveView<T> view) => view.Snapshot is { } snapshot
        ? Results.Ok(new Listing<T>(view.IsCurrent, snapshot.Items))
        : Results.StatusCode(StatusCodes.Status503ServiceUnavailable);
}
