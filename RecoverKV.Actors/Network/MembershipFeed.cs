using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Network;

/// <summary>Passes membership changes from the replica to the clients of its node. An idle client polls only once a
/// second, and could otherwise lose its last known node before it has heard of a new one. Thread-safe.</summary>
internal sealed class MembershipFeed
{
    private volatile ClusterView? _view;

    /// <summary>The nodes or the limits have changed. It is raised on the replica's executor, so a handler must be
    /// brief.</summary>
    public event Action<ClusterView>? Changed;

    /// <summary>The latest view; null until the replica has started.</summary>
    public ClusterView? View => _view;

    /// <summary>The replica has started, or has accepted another view.</summary>
    public void Publish(ClusterView view)
    {
        var before = _view;
        _view = view;
        // Promotions do not count in the version.
        if (view.MembershipVersion > 0 && (before is null || Summary(before) != Summary(view))) Changed?.Invoke(view);
    }

    private static (long, int, int) Summary(ClusterView view) =>
        (view.MembershipVersion, view.Nodes.Count, view.Learners.Count);
}
