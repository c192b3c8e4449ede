using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands;

/// <summary><c>--wait</c>: waits until a node serves as a member or an observer, and reports its progress on standard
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
                var member = Find(cluster, node);
                var hasRole = (!member.IsLearner || member.IsObserver) && cluster.Members.All(m => m.Name != replaced);
                if (hasRole && member.IsInSync) return member;
                if (polls % PollsPerReport == 0)
                {
                    var status = await client.GetStatusAsync(cancellation);
                    // A distant member may never be in-sync.
                    if (hasRole && status.Nodes.Any(n => n.Node == node && StaysOutside(n, member))) return member;
                    Report(Progress(status));
                }
            }
            catch (NotDoneException e) when (!client.IsReplaced && e is not AccessDeniedException)
            {
                Report(e.Message);
            }

            await Task.Delay(Poll, cancellation);
        }
    }

    private static bool StaysOutside(NodeStatus status, ClusterMember member) => member.IsObserver
        ? status.IsServing
        : status.Outside is OutsideReason.Slow or OutsideReason.Flapping;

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
        if (progress != _reported) terminal.Error.WriteLine(Printable.Line($"{node}: {progress}"));
        _reported = progress;
    }
}
