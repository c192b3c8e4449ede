using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands;

/// <summary><c>--wait</c>: waits until a node is an in-sync member, and reports its progress on standard
/// error.</summary>
/// <param name="client">The cluster.</param>
/// <param name="terminal">Where the progress goes.</param>
/// <param name="node">The node.</param>
/// <param name="replaced">The member that must be gone by then; null if there is none.</param>
internal sealed class Promotion(RecoverKvClient client, Terminal terminal, string node, string? replaced = null)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    // Polls between two progress reports.
    private const int PollsPerReport = 5;

    private string? _reported;

    /// <summary>A node that was in the cluster a moment ago.</summary>
    /// <exception cref="CommandFailedException">It has been removed since.</exception>
    public static ClusterMember Find(ClusterMembership cluster, string node) =>
        cluster.Members.FirstOrDefault(member => member.Name == node)
        ?? throw new CommandFailedException($"{node} has been removed from the cluster");

    /// <summary>Waits for as long as it takes, also while the cluster has no sequencer.</summary>
    public async Task<ClusterMember> WaitAsync(CancellationToken cancellation)
    {
        for (var polls = 0; ; polls++)
        {
            try
            {
                var cluster = await client.ListMembersAsync(ReadConsistency.Linearizable, cancellation);
                if (Find(cluster, node) is { IsLearner: false, IsInSync: true } promoted
                    && cluster.Members.All(member => member.Name != replaced))
                    return promoted;
                if (polls % PollsPerReport == 0) Report(Progress(await client.GetStatusAsync(cancellation)));
            }
            catch (NotDoneException e) when (!client.IsReplaced && e is not AccessDeniedException)
            {
                Report(e.Message);
            }

            await Task.Delay(Poll, cancellation);
        }
    }

    private string Progress(ClusterStatus cluster) => cluster.Nodes.FirstOrDefault(n => n.Node == node) switch
    {
        null => "waiting for its status",
        { Mode: NodeMode.Dead } dead => $"waiting for it to start at {dead.Host}:{dead.Port} ({dead.Reason})",
        { Epoch: 0 } waiting => $"waiting for it to join ({waiting.Reason ?? "the cluster has not reached it yet"})",
        { Figures.TransferProgress: { } share } => $"copying the state, {(int)(share * 100)}%",
        var learner => $"catching up, {cluster.Nodes.Max(n => n.CommittedUid) - learner.AppliedUid} writes behind",
    };

    private void Report(string progress)
    {
        if (progress != _reported) terminal.Error.WriteLine(Failures.OneLine($"{node}: {progress}"));
        _reported = progress;
    }
}
