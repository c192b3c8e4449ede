using System.CommandLine;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.Requests;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Spaces;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>Applies a membership change to a local copy of the view, with the code that the sequencer uses. The request
/// is never sent, because it has no flag for a dry run.</summary>
internal static class MemberDryRun
{
    public static async Task<int> RunAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, MembershipRequest request,
        CancellationToken cancellation)
    {
        if (client.Space != SpaceName.Default) throw Refusal(MembershipStatus.Invalid, PoolGate.PlacedByPool);
        await AccessDryRun.RequireRootAsync(client, request.ActionText(), cancellation);
        var vacated = await PlanMovesAsync(terminal, client, request, cancellation);
        var view = await client.ReadViewAsync(ReadConsistency.Linearizable, cancellation);
        if (MembershipRequests.Check(ref request, view, isFromCatalogue: false) is { } problem)
            throw Refusal(MembershipStatus.Invalid, problem);
        if (EditorOf(view, await client.GetStatusAsync(cancellation)).Apply(request).Refusal is { } refusal)
            throw Refusal(refusal.Status, refusal.Reason);

        var moves = vacated.Moves ?? [];
        new ChangeSummary(ChangeSummary.ActionOf(parsed), client.Space, null)
        {
            Details =
            [
                ("change", request.ActionText()),
                .. moves.Select(move => ("moves", $"the key space {move.Space} from {move.From} to {move.To}")),
            ],
            Evicted = vacated.Plan?.Evicted,
            Warnings = vacated.Warnings ?? [],
            WriteDetails = json =>
            {
                json.WriteString("node", request.Node);
                json.WriteObjects("moves", moves, move => SpaceText.Write(json, move));
            },
        }.Announce(terminal, parsed);
        return ExitCode.Done;
    }

    private static async Task<PoolResult> PlanMovesAsync(
        Terminal terminal, RecoverKvClient client, MembershipRequest request, CancellationToken cancellation)
    {
        var replaces = request.Action == MembershipAction.Replace;
        if (!replaces && request.Action != MembershipAction.Remove) return new();
        var node = replaces ? request.Replaces : request.Node;
        var leaving = new LeavingNodes(client, terminal, node);
        if (await leaving.SpacesAsync(cancellation) is not [_, ..] spaces) return new();
        var plan = replaces && (await leaving.RisksAsync(cancellation)).All(risk => risk.Space == SpaceName.Default)
            ? new PoolResult()
            : await client.PlanAsync(new PoolCommand.Vacate([node]), cancellation);
        var left = string.Join(", ", spaces.Except((plan.Moves ?? []).Select(move => move.Space)));
        var warning = $"these key spaces would {(replaces ? "move afterwards" : "be short of replicas")}: {left}";
        return left is "" ? plan : plan with { Warnings = [.. plan.Warnings ?? [], warning] };
    }

    private static RosterEditor EditorOf(ClusterView cluster, ClusterStatus status)
    {
        var options = new ProtocolOptions
        {
            Self = new MemberId(new NodeId(cluster.Sequencer!), Guid.Empty),
            Nodes = [],
            Addresses = status.Nodes.Where(node => node.Node == cluster.Sequencer)
                .ToDictionary(node => new NodeId(node.Node), node => $"{node.Host}:{node.Port}"),
            Run = 0,
            Seed = 0,
        };
        var nodes = cluster.AllNodes.Select(node => new RosterNode(
            new NodeId(node.Node), node.Endpoint, node.Replaces is { } old ? new NodeId(old) : null, node.ReservedId,
            node.IsObserver));
        var view = View.None with
        {
            Members = [.. cluster.Nodes.Select(node => new MemberId(new NodeId(node.Node), Guid.Empty))],
            InSync = [.. cluster.Nodes.Where(node => node.InSync).Select(node => new NodeId(node.Node))],
            Roster = Roster.Configured(options) with { Nodes = [.. nodes] },
        };
        var excluded = status.Nodes.Where(node => node.Outside is OutsideReason.Slow or OutsideReason.Flapping);
        return new RosterEditor(view, view.Roster, options, [.. excluded.Select(node => new NodeId(node.Node))]);
    }

    private static MembershipException Refusal(MembershipStatus status, string? reason) =>
        MembershipException.Of(new MembershipReply(0, status, reason));
}
