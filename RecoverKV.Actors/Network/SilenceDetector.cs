using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;

namespace RecoverKV.Actors.Network;

/// <summary>Akka's deadline failure detector, extended by the <see cref="ConnectDelays"/>, because the first heartbeat
/// on a connection takes a round trip. The configuration names this type.</summary>
internal sealed class SilenceDetector(Config config, EventStream events) : FailureDetector
{
    private readonly TimeSpan _limit =
        config.GetTimeSpan("heartbeat-interval") + config.GetTimeSpan("acceptable-heartbeat-pause");

    private long _heardAt;

    /// <summary>The delays of each actor system. Akka gives a detector only the system's event stream.</summary>
    public static ConditionalWeakTable<EventStream, ConnectDelays> Delays { get; } = [];

    /// <inheritdoc/>
    public override bool IsMonitoring => _heardAt != 0;

    /// <inheritdoc/>
    public override bool IsAvailable => !IsMonitoring || Stopwatch.GetElapsedTime(_heardAt)
        < _limit + (Delays.TryGetValue(events, out var delays) ? delays.Longest : TimeSpan.Zero);

    /// <inheritdoc/>
    public override void HeartBeat() => _heardAt = Stopwatch.GetTimestamp();
}
