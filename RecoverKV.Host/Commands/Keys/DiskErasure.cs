using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands.Keys;

/// <summary>Removes what has been compacted from the disks of all members and observers, one at a time.</summary>
internal static class DiskErasure
{
    private const int MaxTries = 50;
    private static readonly TimeSpan CatchUp = TimeSpan.FromMilliseconds(200);

    /// <summary>Reports each node that has not erased its files, and returns whether all have.</summary>
    public static async Task<bool> RunAsync(Terminal terminal, RecoverKvClient client, CancellationToken cancellation)
    {
        var view = await client.ReadViewAsync(ReadConsistency.Linearizable, cancellation);
        var nodes = (await client.LedStatusAsync(cancellation)).Nodes;
        var needed = nodes.Where(node => node.IsSequencer).Max(node => (long?)node.AppliedUid)
            ?? throw new NotDoneException("The cluster has no sequencer (leader), so nothing was erased; try again.");
        var isDone = true;
        foreach (var node in view.MembersAndObservers.Select(member => member.Node))
        {
            try
            {
                await EraseAsync(client, node, needed, cancellation);
            }
            catch (NotDoneException e) when (e is not AccessDeniedException)
            {
                terminal.Error.WriteLine(Printable.Line(
                    $"{Failures.Prefix}{node} has not erased its files; run the command again. {e.Message}"));
                isDone = false;
            }
        }

        return isDone;
    }

    private static async Task EraseAsync(RecoverKvClient client, string node, long uid, CancellationToken cancellation)
    {
        for (var tries = 1; await AppliedAsync() < uid; tries++)
        {
            if (tries == MaxTries) throw new NotDoneException("It has not applied the compaction yet.");
            await Task.Delay(CatchUp, cancellation);
        }

        var reply = await client.CheckpointAsync(node, CheckpointPurpose.Erase, cancellation);
        if (!reply.EndsWith(CheckpointNode.Erased, StringComparison.Ordinal))
            throw new NotDoneException("It runs a release that cannot erase; upgrade it first.");

        async Task<long> AppliedAsync() =>
            (await client.GetStatusAsync(cancellation)).Nodes.FirstOrDefault(status => status.Node == node) is
            { Mode: not NodeMode.Dead } status
                ? status.AppliedUid
                : throw new NotDoneException("It is not responding.");
    }
}
