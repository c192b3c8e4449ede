using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Network;

/// <summary>Passes changes of the view from the replica to the clients of its node. An idle client polls only once a
/// second, and could otherwise lose its last known node before it has heard of a new one. Thread-safe.</summary>
internal sealed class MembershipFeed
{
    private volatile ClusterView? _view;
    private volatile TaskCompletionSource _resumption = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The nodes or the limits have changed. It is raised on the replica's executor, so a handler must be
    /// brief.</summary>
    public event Action<ClusterView>? Changed;

    /// <summary>The replica has begun to serve in a new view. It is raised in the same way.</summary>
    public event Action<ClusterView>? Resumed;

    /// <summary>Completes at the next <see cref="Resumed"/>. Read it before the request that may be refused.</summary>
    public Task Resumption => _resumption.Task;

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

    /// <summary>Raises <see cref="Resumed"/>.</summary>
    public void Resume(ClusterView view)
    {
        Interlocked.Exchange(ref _resumption, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        Resumed?.Invoke(view);
    }

    private static (long, int, int) Summary(ClusterView view) =>
        (view.MembershipVersion, view.Nodes.Count, view.Learners.Count);
}
