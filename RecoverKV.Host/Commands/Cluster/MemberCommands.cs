using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Spaces;

namespace RecoverKV.Host.Commands;

/// <summary><c>member list|add|promote|remove|replace|update</c></summary>
internal static class MemberCommands
{
    public static Command Create(CommandContext context) => JsonOutput.Group(
        "member", "List, add, remove and replace the nodes of a running cluster",
        List(context), Add(context), Promote(context), Remove(context), Replace(context), Update(context));

    private static Command List(CommandContext context)
    {
        var stale = Arguments.Stale();
        var command = context.NewCommand("list", "List the members, learners and observers",
            async (parsed, client, cancellation) =>
            {
                var consistency = parsed.GetValue(stale) ? ReadConsistency.Stale : ReadConsistency.Linearizable;
                var members = (await client.ListMembersAsync(consistency, cancellation)).Members;
                if (JsonOutput.IsRequested(parsed))
                {
                    foreach (var member in members)
                        JsonOutput.Write(context.Terminal, json => json.WriteMember(member));
                }
                else
                {
                    context.Terminal.Out.Write(MemberText.Table(members));
                }

                return ExitCode.Done;
            });
        return command.With(stale);
    }

    private static Command Add(CommandContext context)
    {
        var (name, address, wait) = (Arguments.Text("NAME", "The ID of the new node."), NewAddress(), Wait());
        var observer = Arguments.Flag("--observer", "Add an observer, which serves clients but never votes.");
        var command = context.NewCommand("add", "Add a node, which becomes a member when it has caught up",
            async (parsed, client, cancellation) =>
            {
                var (node, at) = (parsed.GetRequiredValue(name), parsed.GetRequiredValue(address));
                var after = parsed.GetValue(observer)
                    ? await client.AddObserverAsync(node, at, null, cancellation)
                    : await client.AddMemberAsync(node, at, null, cancellation);
                await ReportAddedAsync(
                    context.Terminal, parsed, after, node,
                    parsed.GetValue(wait) ? new Promotion(client, context.Terminal, node) : null, cancellation);
                return ExitCode.Done;
            });
        return command.With(name, address, observer, wait);
    }

    private static Command Promote(CommandContext context)
    {
        var (name, wait) = (Arguments.Text("NAME", "The ID of the observer."), Wait());
        var command = context.NewCommand("promote", "Make an observer a member",
            async (parsed, client, cancellation) =>
            {
                var node = parsed.GetRequiredValue(name);
                var member = Promotion.Find(await client.PromoteObserverAsync(node, null, cancellation), node);
                var text = MemberText.State(member);
                if (parsed.GetValue(wait))
                {
                    member = await new Promotion(client, context.Terminal, node).WaitAsync(cancellation);
                    text = MemberText.Arrived(member);
                }

                JsonOutput.Print(context.Terminal, parsed, text, json => json.WriteMember(member));
                return ExitCode.Done;
            });
        return command.With(name, wait);
    }

    private static Command Replace(CommandContext context)
    {
        var old = Arguments.Text("OLD", "The ID of the member to replace.");
        var (name, address, wait) = (Arguments.Text("NEW", "The ID of the new node."), NewAddress(), Wait());
        var command = context.NewCommand("replace", "Add a node that takes a member's place when it has caught up",
            async (parsed, client, cancellation) =>
            {
                var (replaced, node) = (parsed.GetRequiredValue(old), parsed.GetRequiredValue(name));
                var at = parsed.GetRequiredValue(address);
                if (ChangeSummary.IsDryRun(parsed))
                    return await MemberDryRun.RunAsync(
                        context.Terminal, parsed, client,
                        new(0, MembershipAction.Replace) { Node = node, Address = at, Replaces = replaced },
                        cancellation);
                var leaving = new LeavingNodes(client, context.Terminal, replaced);
                // The replicas wait if they can, so that the new node may take them.
                await leaving.ClearAsync(onlyIfNeeded: true, cancellation);
                var after = await client.ReplaceMemberAsync(replaced, node, at, null, cancellation);
                await ReportAddedAsync(
                    context.Terminal, parsed, after, node,
                    parsed.GetValue(wait) ? new Promotion(client, context.Terminal, node, replaced) : null,
                    cancellation);
                if (parsed.GetValue(wait)) await leaving.ClearAsync(onlyIfNeeded: false, cancellation);
                return ExitCode.Done;
            });
        return command.With(old, name, address, wait, ChangeSummary.NewOption());
    }

    private static Command Remove(CommandContext context)
    {
        var name = Arguments.Text("NAME", "The ID of the member, learner or observer.");
        var command = context.NewCommand("remove", "Remove a node from the cluster",
            async (parsed, client, cancellation) =>
            {
                var node = parsed.GetRequiredValue(name);
                var before = await client.ListMembersAsync(ReadConsistency.Linearizable, cancellation);
                var isListed = before.Members.Any(member => member.Name == node);
                if (isListed && ChangeSummary.IsDryRun(parsed))
                    return await MemberDryRun.RunAsync(
                        context.Terminal, parsed, client,
                        new(0, MembershipAction.Remove) { Node = node }, cancellation);
                var leaving = new LeavingNodes(client, context.Terminal, node);
                if (isListed) await leaving.ClearAsync(onlyIfNeeded: false, cancellation);
                if (isListed) await client.RemoveMemberAsync(node, before.Version, cancellation);
                var text = isListed
                    ? $"Removed {node}. It can be stopped now."
                    : $"Nothing to remove: the cluster has no node {node}. Its nodes are "
                        + $"{string.Join(", ", before.Members.Select(member => member.Name))}.";
                JsonOutput.Print(context.Terminal, parsed, Printable.Line(text), json =>
                {
                    json.WriteString("node", node);
                    json.WriteBoolean("removed", isListed);
                });
                return ExitCode.Done;
            });
        return command.With(name, ChangeSummary.NewOption());
    }

    private static Command Update(CommandContext context)
    {
        var name = Arguments.Text("NAME", "The ID of the node.");
        var address = Arguments.Text("HOST:PORT", "Its new address.");
        var command = context.NewCommand("update", "Change the address of a node",
            async (parsed, client, cancellation) =>
            {
                var (node, at) = (parsed.GetRequiredValue(name), parsed.GetRequiredValue(address));
                if (ChangeSummary.IsDryRun(parsed))
                    return await MemberDryRun.RunAsync(
                        context.Terminal, parsed, client,
                        new(0, MembershipAction.Update) { Node = node, Address = at }, cancellation);
                var after = await client.UpdateMemberAsync(node, at, null, cancellation);
                var member = Promotion.Find(after, node);
                JsonOutput.Print(
                    context.Terminal, parsed, Printable.Line($"The address of {node} is {member.Address}."),
                    json => json.WriteMember(member));
                return ExitCode.Done;
            });
        return command.With(name, address, ChangeSummary.NewOption());
    }

    // A person needs the start command before the wait, and a script needs the final state after it.
    private static async Task ReportAddedAsync(
        Terminal terminal, ParseResult parsed, ClusterMembership after, string node, Promotion? promotion,
        CancellationToken cancellation)
    {
        var member = Promotion.Find(after, node);
        var start = MemberText.StartCommand(member, after);
        if (!JsonOutput.IsRequested(parsed)) terminal.Out.Write(MemberText.Added(member, start));
        if (promotion is not null) member = await promotion.WaitAsync(cancellation);
        JsonOutput.Print(
            terminal, parsed, promotion is null ? null : MemberText.Arrived(member), json =>
            {
                json.WriteMember(member);
                json.WriteString("command", start);
            });
    }

    private static Argument<string> NewAddress() =>
        Arguments.Text("HOST:PORT", "The address at which the other nodes reach the new node.");

    private static Option<bool> Wait() =>
        Arguments.Flag("--wait", "Wait until the node serves in its new role, and show its progress.");
}
