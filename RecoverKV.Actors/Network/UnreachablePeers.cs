using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>Tracks the peers that this node cannot connect to, for its log and its status. Thread-safe.</summary>
/// <remarks>Akka retries a connection several times a second, so each peer has a rate limit of its own.</remarks>
/// <param name="clock">Monotonic milliseconds.</param>
internal sealed class UnreachablePeers(Func<long> clock)
{
    /// <summary>Nodes do not start at the same moment, and a restart takes a while. A shorter outage is not reported,
    /// unless the peer's name does not resolve or the attempt has timed out.</summary>
    internal const long GracePeriod = 3_000;

    /// <summary>An outage is logged once, and at least this long after the previous one of that peer.</summary>
    internal const long LogInterval = 60_000;

    /// <summary>An outage is forgotten if no attempt has confirmed it for this long.</summary>
    internal const long Expiry = 15_000;

    private const int MaxCauseLength = 300;
    private readonly Lock _gate = new();
    private readonly Dictionary<Member, Outage> _outages = [];
    private readonly Dictionary<Member, long> _loggedAt = [];

    /// <summary>Records a failed attempt to connect. Returns a line to log, or null if none is due.</summary>
    internal string? Failed(Member peer, Exception failure)
    {
        var cause = failure is OperationCanceledException
            ? "the connection attempt timed out"
            : Printable.Excerpt(failure.Message.TrimEnd('.'), MaxCauseLength);
        lock (_gate)
        {
            var now = clock();
            if (!_outages.TryGetValue(peer, out var outage) || now - outage.LastAttempt >= Expiry)
                _outages[peer] = outage = new Outage(now);
            (outage.Cause, outage.LastAttempt) = (cause, now);
            outage.IsReported |= failure is UnresolvedHostException or OperationCanceledException
                || now - outage.Since >= GracePeriod;
            if (!outage.IsReported || outage.IsLogged
                || _loggedAt.TryGetValue(peer, out var last) && now - last < LogInterval)
                return null;
            (_loggedAt[peer], outage.IsLogged) = (now, true);
            return $"Cannot reach {peer}: {cause}";
        }
    }

    /// <summary>Records that the peer responded. Returns a line to log if its outage was logged, or else
    /// null.</summary>
    internal string? Reached(Member peer)
    {
        lock (_gate)
            return _outages.Remove(peer, out var outage) && outage.IsLogged ? $"{peer} is reachable again" : null;
    }

    /// <summary>Describes the current outages in one line; null if there are none.</summary>
    /// <param name="isExpected">Whether a peer still belongs to the cluster. Other peers are forgotten.</param>
    internal string? Describe(Func<Member, bool>? isExpected = null)
    {
        lock (_gate)
        {
            var known = _outages.Keys.Union(_loggedAt.Keys).ToList();
            foreach (var gone in known.Where(peer => isExpected?.Invoke(peer) == false))
            {
                _outages.Remove(gone);
                _loggedAt.Remove(gone);
            }

            var now = clock();
            var current = _outages
                .Where(o => o.Value.IsReported && now - o.Value.LastAttempt < Expiry)
                .Select(o => $"cannot reach {o.Key}: {o.Value.Cause}")
                .Order(StringComparer.Ordinal).ToArray();
            return current.Length == 0 ? null : string.Join("; ", current);
        }
    }

    private sealed class Outage(long since)
    {
        public long Since => since;

        public long LastAttempt { get; set; }

        public string Cause { get; set; } = "";

        public bool IsReported { get; set; }

        public bool IsLogged { get; set; }
    }
}
