using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Replica;

/// <summary>R10: whether there are clients that a state transfer at full speed would delay. It counts the cluster's
/// writes and this node's reads. Not thread-safe.</summary>
internal sealed class ClientLoad
{
    /// <summary>Fewer requests than this in an <see cref="Interval"/> are those of probes and keep-alives.</summary>
    internal const int FewRequests = 10;

    /// <summary>The time over which requests are counted.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private (TimeSpan At, Uid Committed)? _since;
    private long _reads;

    /// <summary>Whether the last interval had more than a few requests. It is true until one has passed.</summary>
    public bool IsPresent { get; private set; } = true;

    /// <summary>Counts reads.</summary>
    public void Read(int count) => _reads += count;

    /// <summary>Time has passed.</summary>
    public void Tick(TimeSpan now, Uid committed)
    {
        if (_since is var (at, before))
        {
            if (now - at < Interval) return;
            IsPresent = committed - before + _reads >= FewRequests * ((now - at) / Interval);
        }

        (_since, _reads) = ((now, committed), 0);
    }
}
