using RecoverKV.Actors.Protocol.Elections;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Bounds the campaigns of a node's key spaces, so that each has the CPU and disk time to finish.
/// Thread-safe.</summary>
internal sealed class CampaignLimit : ICampaignLimit
{
    public const int Places = 8;

    // A campaign that waits for a slow peer, or whose replica has stopped, must not keep others out.
    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<long, TimeSpan> _begunAt = [];

    /// <inheritdoc/>
    public bool IsReached(TimeSpan now)
    {
        lock (_gate)
        {
            foreach (var (run, at) in _begunAt)
                if (now - at >= Longest) _begunAt.Remove(run);
            return _begunAt.Count >= Places;
        }
    }

    /// <inheritdoc/>
    public void Begin(TimeSpan now, long run)
    {
        lock (_gate) _begunAt[run] = now;
    }

    /// <inheritdoc/>
    public void End(long run)
    {
        lock (_gate) _begunAt.Remove(run);
    }
}
