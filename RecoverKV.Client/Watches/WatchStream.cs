using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Watches;

/// <summary>
/// The watches that one node serves. If the node fails, they all move together. Guarded by the lock of the
/// <see cref="WatchKeeper"/>.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="since">When the first of them was requested.</param>
internal sealed class WatchStream(NodeRoute node, long since)
{
    // Since when it is asked whether it is there; 0 while there is no doubt.
    private long _doubtedAt;

    internal HashSet<OpenWatch> Watches { get; } = [];

    // A node that responds late gets longer, because watches that move add to an overload.
    private long Patience => Math.Clamp(4 * node.RoundTrip, Timing.WatchDoubt, Timing.ConnectionSilence);

    /// <summary>Whether its watches must go on elsewhere. That it is suspected for a read that waits is no reason yet:
    /// they would all move for it.</summary>
    internal bool HasFailed(long now)
    {
        if (node.IsStranger) return true;
        if (now - Math.Max(node.LastHeard, since) < Timing.WatchSilence)
        {
            _doubtedAt = 0;
        }
        else if (_doubtedAt == 0)
        {
            // Not yet given up: this process may have stood still itself.
            _doubtedAt = now;
            node.Doubt();
        }
        else if (now - _doubtedAt >= Patience)
        {
            node.Suspect();
            return true;
        }

        return false;
    }
}
