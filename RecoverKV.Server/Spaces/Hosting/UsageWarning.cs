using RecoverKV.Actors.Logs;
using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Logs when a node's spaces use over 90% of a resource, and when that falls below 80%. Thread-safe.</summary>
internal sealed class UsageWarning(string resource, Action<LoggedEvent> log)
{
    private bool _isRaised;

    public void Update(long used, long limit)
    {
        var wasRaised = Volatile.Read(ref _isRaised);
        var isHigh = used > (wasRaised ? 0.8 : 0.9) * limit;
        if (isHigh == wasRaised || Interlocked.Exchange(ref _isRaised, isHigh) == isHigh) return;
        log(isHigh
            ? new LoggedEvent(
                LogEvents.NodeNearlyFull,
                $"The key spaces use {ByteSize.Down(used)} of the {ByteSize.Down(limit)} of {resource} that this "
                + "node has for them. At that limit, the writes of growing spaces are refused. Delete data, or move a "
                + "space.")
            : new LoggedEvent(LogEvents.NodeHasCapacity, $"This node has enough {resource} for its key spaces again"));
    }
}
