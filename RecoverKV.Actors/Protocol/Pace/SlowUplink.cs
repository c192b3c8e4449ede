using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.Protocol.Pace;

/// <summary>R8: remembers that this node's link was the <see cref="Bottleneck"/> while it led, so that it is the last
/// choice for a sequencer. A follower sends too little to notice a recovery, so it tries a large ping now and then. Not
/// thread-safe.</summary>
internal sealed class SlowUplink(ProtocolContext context, ReplicaLog log)
{
    // In windows.
    private const int ProbeInterval = 20;

    // More than the burst that a traffic shaper lets pass.
    private const long MinProbeBytes = 128 * 1024;

    // The rate counts only batches, although the link also carried fetched entries.
    private const int Recovered = 4;

    // The round trips that TCP needs for the ping on an idle connection.
    private const int SlowStart = 6;

    private static readonly TimeSpan Instant = TimeSpan.FromTicks(1);

    private readonly StrongBox<long> _rate = context.Options.SlowUplink ?? new();
    private (TimeSpan At, long Bytes) _probe;
    private TimeSpan _roundTrip;
    private int _probes;

    /// <summary>The bytes per second that the link carried; 0 if it is not known to be slow.</summary>
    public long Rate { get => _rate.Value; private set => _rate.Value = value; }

    public void Note(long rate) => (Rate, _probe) = (rate, (context.Now, 0));

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if (Rate == 0 || context.Now - _probe.At < ProbeInterval * context.Options.Window) return;
        // On the connection to the sequencer, the ping would hold up acknowledgements.
        NodeId[] others = [.. log.View.Members.Select(member => member.Node).Except([context.Self.Node])];
        if (others.Length > 1) others = Array.FindAll(others, node => node != log.View.Sequencer);
        _probe = (context.Now, Math.Min(Math.Max(Rate, MinProbeBytes), context.Options.FetchBytes / 8 * 7));
        _roundTrip = TimeSpan.Zero;
        if (others.Length == 0) return;
        // The clocks tell the two replies apart.
        var peer = others[_probes++ % others.Length];
        context.Send(peer, new Probe(Epoch.Zero, 0) { Clock = context.Now - Instant });
        context.Send(peer, new Probe(Epoch.Zero, 0) { Clock = context.Now, Padding = (int)_probe.Bytes });
    }

    public void OnReply(NodeId from, ProbeReply reply)
    {
        if (from == context.Self.Node) return;
        if (reply.Clock == _probe.At - Instant) _roundTrip = context.Now - _probe.At;
        if (reply.Clock != _probe.At) return;
        // One ping cannot measure a link that is faster than a third of the tolerated delay.
        var took = context.Now - _probe.At - SlowStart * _roundTrip;
        if (_probe.Bytes > Recovered * Rate * took.TotalSeconds || took < context.Options.ToleratedDelay / 3) Rate = 0;
    }
}
