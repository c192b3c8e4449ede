using System.Net.Sockets;

namespace RecoverKV.Actors.Monitoring;

/// <summary>The default space's connections with one other node. Thread-safe.</summary>
internal sealed class PeerMetrics
{
    // Linux's TCP_INFO, and the offset of its smoothed round-trip time in microseconds.
    private const int TcpInfo = 11, RoundTripAt = 68;

    private readonly DurationCounts _roundTrips = new();
    private volatile Socket? _socket;
    private long _failures;

    public ByteCounts Traffic { get; } = new();

    /// <summary>The failed attempts to connect.</summary>
    public long Failures => Volatile.Read(ref _failures);

    public void Failed() => Interlocked.Increment(ref _failures);

    public void Connected(Socket socket) => _socket = socket;

    /// <summary>Adds the kernel's estimate of the round-trip time, where it has one, and returns all so far.</summary>
    public DurationCounts SampleRoundTrip()
    {
        Span<byte> info = stackalloc byte[RoundTripAt + sizeof(uint)];
        try
        {
            if (OperatingSystem.IsLinux()
                && _socket?.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, info) == info.Length)
                _roundTrips.Record(TimeSpan.FromMicroseconds(BitConverter.ToUInt32(info[RoundTripAt..])));
        }
        catch (Exception e) when (e is ObjectDisposedException or SocketException)
        {
            // The connection has ended.
        }

        return _roundTrips;
    }
}
