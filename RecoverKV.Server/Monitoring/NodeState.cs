using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>A node's mode as people read it. It names the cases in which a node is a <see cref="NodeMode.Zombie"/> or
/// <see cref="NodeMode.Dead"/> although nothing is wrong. JSON and metrics have the <see cref="NodeMode"/>.</summary>
internal enum NodeState
{
    /// <inheritdoc cref="NodeMode.Dead"/>
    Dead,

    /// <summary>It is not in-sync and does not serve: it is catching up, or has withdrawn.</summary>
    Zombie,

    /// <inheritdoc cref="NodeMode.Ready"/>
    Ready,

    /// <inheritdoc cref="NodeMode.Alive"/>
    Alive,

    /// <summary>It serves from outside the in-sync set.</summary>
    Serving,

    /// <summary>The cluster expects it, and has not heard from it yet.</summary>
    Pending,

    /// <summary>It is reading its data, or waiting for its first view.</summary>
    Starting,

    /// <summary>It has been added, and is catching up.</summary>
    Joining,

    /// <summary>It is in the pool, and waits to replace a member.</summary>
    Spare,

    /// <summary>It waits to be added.</summary>
    Waiting,

    /// <summary>It has been removed.</summary>
    Removed,
}
