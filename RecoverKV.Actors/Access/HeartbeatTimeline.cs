using System.Buffers.Binary;
using System.Security.Cryptography;

namespace RecoverKV.Actors.Access;

/// <summary>
/// Measures the age of a token without a wall clock. All nodes receive the same numbered heartbeats from the sequencer.
/// A token is stamped with the latest one, and each node notes on its monotonic clock when some of them arrived.
/// Thread-safe.
/// </summary>
/// <remarks>For example, a node has noted round 100 at 50 s and round 130 at 53 s. A token with round 110 was issued
/// between those times. With a lifetime of 300 s it is valid until 350 s, and has expired from 353 s on.</remarks>
/// <param name="lifetime">The lifetime of tokens in milliseconds.</param>
/// <param name="clock">Monotonic milliseconds.</param>
internal sealed class HeartbeatTimeline(long lifetime, Func<long> clock)
{
    private const int SamplesPerLifetime = 100, MaxSamples = 1024;

    private readonly Lock _gate = new();
    private readonly List<Sample> _samples = [];
    private (Guid Cluster, long Epoch) _view;
    private Sample? _latest;

    /// <summary>A heartbeat in eight bytes.</summary>
    /// <param name="View">A hash of its cluster id and epoch.</param>
    /// <param name="Round">The low bits of its round, which may wrap around.</param>
    public readonly record struct Stamp(int View, int Round);

    private readonly record struct Sample(Stamp Stamp, long At);

    /// <summary>The latest heartbeat; null if there has been none lately.</summary>
    public Stamp? Current
    {
        get
        {
            lock (_gate) return _latest is { } latest && clock() - latest.At <= lifetime / 10 ? latest.Stamp : null;
        }
    }

    /// <summary>A heartbeat has arrived.</summary>
    public void Record(Guid cluster, long epoch, long round)
    {
        lock (_gate)
        {
            var sameView = _view == (cluster, epoch) ? _latest?.Stamp.View : null;
            var sample = new Sample(new Stamp(sameView ?? HashOf(cluster, epoch), unchecked((int)round)), clock());
            (_view, _latest) = ((cluster, epoch), sample);
            if (sameView is not null && sample.At - _samples[^1].At < lifetime / SamplesPerLifetime) return;
            if (_samples.Count == MaxSamples) _samples.RemoveAt(0);
            _samples.Add(sample);
        }
    }

    /// <summary>Whether a lifetime has passed since this heartbeat; null if this node cannot tell, because it has not
    /// received the heartbeats around it.</summary>
    public bool? HasExpired(Stamp stamp)
    {
        lock (_gate)
        {
            var first = _samples.FindIndex(sample => sample.Stamp.View == stamp.View);
            if (first < 0) return null;
            var before = _samples.FindLastIndex(
                sample => sample.Stamp.View == stamp.View && unchecked(stamp.Round - sample.Stamp.Round) >= 0);
            var (after, now) = (before < 0 ? first : before + 1, clock());
            if (before >= 0 && now - _samples[before].At < lifetime) return false;
            return after < _samples.Count && now - _samples[after].At >= lifetime ? true : null;
        }
    }

    private static int HashOf(Guid cluster, long epoch)
    {
        Span<byte> view = stackalloc byte[24];
        cluster.TryWriteBytes(view);
        BinaryPrimitives.WriteInt64LittleEndian(view[16..], epoch);
        return BinaryPrimitives.ReadInt32LittleEndian(SHA256.HashData(view));
    }
}
