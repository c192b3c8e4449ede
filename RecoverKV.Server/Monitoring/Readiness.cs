using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>The verdict of <c>/readyz</c> and <c>status NODE</c>.</summary>
internal static class Readiness
{
    /// <summary>Why a node is not ready; null if it is. A spare serves clients in a pool with key spaces.</summary>
    public static string? WhyNotReady(NodeStatus status) =>
        status.IsServing || IsHostingSpare(status) ? WhyNotRebuilt(status)
        : $"{StatusText.Name(new StatusOverview([status]).StateOf(status))}: " + (status.Reason ?? status switch
        {
            { Figures.Standing: NodeStanding.Learner } when !IsObserver(status) =>
                "the node is a learner, and is not promoted yet",
            { Sequencer: null } => "the node knows no sequencer",
            { Mode: NodeMode.Ready } => "no majority has confirmed the node",
            { Gap: > 0 } => FormattableString.Invariant($"the node is catching up, and lacks {status.Gap} writes"),
            _ when IsObserver(status) => "the observer is catching up",
            _ => "the node is waiting to join the in-sync set",
        });

    /// <summary>Why its replicas of other key spaces hold it back; null if they do not. It names no space.</summary>
    public static string? WhyNotRebuilt(NodeStatus status) => status.Figures?.Rebuild switch
    {
        RebuildState.NoCatalogue => "the node is waiting for the catalogue of key spaces",
        RebuildState.InProgress => "the node is starting or rebuilding its replicas of key spaces",
        _ => null,
    };

    private static bool IsHostingSpare(NodeStatus status) => status is
    { Epoch: 0, Figures: { HasSpaces: true, Rebuild: RebuildState.InProgress or RebuildState.Done } };

    private static bool IsObserver(NodeStatus status) => new StatusOverview([status]).IsObserver(status);
}
