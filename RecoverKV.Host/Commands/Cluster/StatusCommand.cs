using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Host.Commands;

/// <summary><c>status [NODE] [--json]</c></summary>
internal static class StatusCommand
{
    private static readonly TimeSpan SpacesTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ViewChangeTime = TimeSpan.FromMilliseconds(250);

    public static Command Create(CommandContext context)
    {
        var node = Arguments.NeverEmpty(new Argument<string>("NODE")
        {
            Description =
                "Show only this node, and exit with code 0 if it is ready or 1 if not. Useful as a health check.",
            Arity = ArgumentArity.ZeroOrOne,
        });
        var json = new Option<bool>("--json") { Description = "Print JSON instead of a table." };
        var command = context.NewCommand("status", "Show the state of each node",
            async (parsed, client, cancellation) =>
            {
                var (overview, asJson) = (await AskAsync(client, cancellation), parsed.GetValue(json));
                var spaces = new SpaceSummary(SpaceOption.Read(parsed));
                if (parsed.GetValue(node) is not { } name)
                {
                    if (overview.IsStalled)
                    {
                        // A change of the in-sync set is no outage.
                        await Task.Delay(ViewChangeTime, cancellation);
                        overview = await AskAsync(client, cancellation);
                    }

                    if (spaces.Shown is null or SpaceName.Default
                        && overview.Nodes.Any(n => n is { IsSequencer: true, IsServing: true, Figures.HasSpaces: true }))
                        spaces = spaces with { List = await ListSpacesAsync(client, cancellation) };
                    overview = await WithSpareReadModesAsync(client, overview, spaces.List, cancellation);
                    context.Terminal.Out.Write(asJson
                        ? StatusJson.OfCluster(overview, spaces)
                        : spaces.AddTo(StatusText.OfCluster(overview)) + Health.Of(overview, spaces.List).ToText());
                    if (!overview.IsStalled) return ExitCode.Done;
                    context.Terminal.Error.WriteLine($"{Failures.Prefix}the cluster takes no writes");
                    return ExitCode.Negative;
                }

                var one = await AskSpareAsync(client, overview, name, cancellation)
                    ?? Find([.. overview.Nodes, .. overview.Others], name);
                context.Terminal.Out.Write(
                    asJson ? StatusJson.OfNode(one, overview, spaces) : spaces.AddTo(StatusText.OfNode(one, overview)));
                var reason = Readiness.WhyNotReady(one);
                if (reason is not null && reason == Readiness.WhyNotRebuilt(one))
                    context.Terminal.Error.WriteLine($"{Failures.Prefix}{reason}");
                return reason is null ? ExitCode.Done : ExitCode.Negative;
            });
        return command.With(node, json);
    }

    private static async Task<StatusOverview> AskAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        var nodes = (await client.GetStatusAsync(cancellation)).Nodes;
        var others = (await client.StatusAtOtherContactsAsync(cancellation))
            .Where(other => other.Figures?.Standing is NodeStanding.Removed or NodeStanding.Waiting)
            .ExceptBy(nodes.Select(node => node.Node), other => other.Node);
        return new StatusOverview(nodes) { Others = [.. others] };
    }

    // Gossip forgets a spare that is cut off, and that one may still serve its key spaces.
    private static async Task<StatusOverview> WithSpareReadModesAsync(
        RecoverKvClient client, StatusOverview overview, PoolResult? list, CancellationToken cancellation)
    {
        if (!overview.ReadModes.Any(node => node.ByMajority == true)) return overview;
        var spares = overview.Pool.Where(node => node.IsSpare).Select(node => (Name: node.Node, node.Address))
            .Concat((list?.Nodes ?? []).Where(node => node.Replicas > 0).Select(node => (node.Name, node.Address)))
            .Concat((overview.PoolFaults ?? []).Where(f => f.IsOfNode).Select(fault => (fault.Name, Address: "")))
            .ExceptBy(overview.Nodes.Select(node => node.Node), spare => spare.Name);
        var modes = await Task.WhenAll(spares.Select(async spare => (spare.Name,
            await client.StatusAtAsync(spare.Address, cancellation) is { } status && status.Node == spare.Name
                ? status.Figures?.ReadsByMajority
                : null)));
        return new StatusOverview(overview.Nodes) { Others = overview.Others, SpareReadModes = modes };
    }

    private static async Task<NodeStatus?> AskSpareAsync(
        RecoverKvClient client, StatusOverview overview, string name, CancellationToken cancellation) =>
        overview.Pool.Where(node => node.IsSpare && node.Node == name).ToArray() is [var spare, ..]
        && await client.StatusAtAsync(spare.Address, cancellation) is { } status && status.Node == name
            ? status
            : null;

    // The status of the nodes needs neither a quorum nor a role, so it is shown even if this fails.
    private static async Task<PoolResult?> ListSpacesAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(SpacesTimeout);
        try
        {
            return await client.SendAsync(new PoolCommand.List(), limit.Token);
        }
        catch (Exception e) when (e is RecoverKvException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return null;
        }
    }

    private static NodeStatus Find(IReadOnlyList<NodeStatus> nodes, string name) =>
        nodes.FirstOrDefault(n => n.Node == name)
        ?? throw new UsageException(
            $"unknown node \"{name}\"; the nodes are {string.Join(", ", nodes.Select(n => n.Node))}");
}
